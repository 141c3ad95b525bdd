"""The inventories with which histories start, and the edits that they draw.

An inventory is one mapping here: the cluster's parameters, and each host under its instance's name.
An edit changes it in place.
"""

import copy
import json

from etcd_component.model.releases import newest, published_checksums

PATRONI = {"kind": "patroni", "prefix": "/pg/main/", "hosts": ["10.10.20.10", "10.10.20.11"]}


def _start(size, **values):
    lines = {f"etcd-{seq}": {"address": f"10.10.10.{seq}"} for seq in range(1, size + 1)}
    return {"etcd_version": newest("3.6"), **lines, **values}


STARTS = {
    "new": _start(2),
    "plain": _start(3),
    "patroni": _start(3, etcd_clients={"pg": PATRONI}),
    "single": _start(1, etcd_clients={"pg": PATRONI}, etcd_version=newest("3.5")),
    "guarded": _start(2, etcd_safeguard=True, etcd_root_password="a first password of root"),
    "logins": _start(1, etcd_clients={"pg": PATRONI}, etcd_cert_logins=True),
    "rotating": _start(1, etcd_ca_trusted=[1, 2], etcd_ca_signing=1),
}
"""Each has been applied, except `new`. Some are small, because each member costs time."""


def hosts(inventory):
    return {name: inventory[name] for name in sorted(inventory) if name.startswith("etcd-")}


def as_setting(inventory):
    """Return the value of `etcd:inventory`."""
    variables, lines = copy.deepcopy(inventory), {}
    for name in hosts(inventory):
        line = variables.pop(name)
        address = line.pop("address")
        lines[address] = {"etcd_seq": _seq(name), **line}
    version = variables.get("etcd_version")
    if version and version not in published_checksums():  # A remedy has named it.
        variables["etcd_archive_sha256"] = "a" * 64
    return json.dumps({"etcd": {"hosts": lines, "vars": {"etcd_backup": False, **variables}}})


def raise_counter(values, name):
    values[name] = values.get(name, int(name.endswith("generation"))) + 1


def trusted(inventory):
    return inventory.get("etcd_ca_trusted", [inventory.get("etcd_ca_signing", 1)])


def _seq(name):
    return int(name.removeprefix("etcd-"))


def _set(**values):
    return lambda inventory: inventory.update(values)


def _toggle(name, value=True):
    return lambda values: values.pop(name, None) or values.update({name: copy.deepcopy(value)})


def _raise(name):
    return lambda values: raise_counter(values, name)


def _on_host(place, edit):
    return lambda inventory: edit([*hosts(inventory).values()][place])


def _on_client(edit):
    """Edit the first client, or add one if there is none."""

    def apply(inventory):
        if clients := inventory.get("etcd_clients"):
            edit(clients[min(clients)])
        else:
            inventory["etcd_clients"] = {"pg": copy.deepcopy(PATRONI)}

    return apply


def _grow(**values):
    def apply(inventory):
        seq = max(map(_seq, hosts(inventory))) + 1
        inventory[f"etcd-{seq}"] = {"address": f"10.10.10.{seq}", **values}

    return apply


def _remove(place):
    return lambda inventory: inventory.pop([*hosts(inventory)][place])


def _renumber(inventory):
    last = max(hosts(inventory))
    inventory[f"etcd-{_seq(last) + 1}"] = inventory.pop(last)


def _move(line):
    _, _, network, host = line["address"].split(".")
    line["address"] = f"10.10.{11 if network == '10' else 10}.{host}"


def _restore(source):
    def apply(inventory):
        number = inventory.get("etcd_restore", {}).get("number", 0) + 1
        inventory["etcd_restore"] = {"from": source, "number": number}
        if source == "latest":
            inventory["etcd_backup"] = True

    return apply


def _on_restore(edit):
    first = {"from": "etcd-1", "number": 1}
    return lambda inventory: edit(inventory.setdefault("etcd_restore", {**first}))


def _give_root_password(inventory):
    inventory["etcd_root_password"] = inventory.get("etcd_root_password", "a given password") + "!"


def _rename_client(inventory):
    clients = inventory.get("etcd_clients", {})
    inventory["etcd_clients"] = {f"{name}x": each for name, each in clients.items()}


def _revoke(client):
    client["revoked"] = [*client.get("revoked", ()), client.get("cert_generation", 1)]
    raise_counter(client, "cert_generation")


def _log_in_by_certificate(inventory):
    inventory["etcd_cert_logins"] = True
    client = {"kind": "generic", "prefix": "/tool/", "login": "certificate"}
    _toggle("tool", client)(inventory.setdefault("etcd_clients", {}))


def _all(*edits):
    return lambda inventory: [edit(inventory) for edit in edits]


def _trust_new_ca(inventory):
    listed = trusted(inventory)
    inventory.setdefault("etcd_ca_signing", listed[0])
    inventory["etcd_ca_trusted"] = [*listed, max(listed) + 1]


def _sign_with_new_ca(inventory):
    if len(trusted(inventory)) == 1:
        _trust_new_ca(inventory)
    inventory["etcd_ca_signing"] = max(trusted(inventory))


def _keep_only_new_ca(inventory):
    _sign_with_new_ca(inventory)
    inventory["etcd_ca_trusted"] = [inventory["etcd_ca_signing"]]


def _delete(*names):
    return lambda inventory: [inventory.pop(name, None) for name in names]


CA_ROTATION = _trust_new_ca, _sign_with_new_ca, _keep_only_new_ca
SUBJECTS = {
    "members": {
        "grow": _grow(),
        "grow-learner": _grow(etcd_learner=True),
        "remove-first": _remove(0),
        "remove-last": _remove(-1),
        "learner": _on_host(-1, _toggle("etcd_learner")),
        "renumber": _renumber,
        "safeguard": _toggle("etcd_safeguard"),
    },
    "machines": {
        "lose-first": _on_host(0, _toggle("etcd_lost")),
        "lose-last": _on_host(-1, _toggle("etcd_lost")),
        "rejoin": _on_host(-1, _raise("etcd_rejoin")),
        "repair": _on_host(0, _raise("etcd_repair")),
    },
    "addresses": {
        "move-first": _on_host(0, _move),
        "move-last": _on_host(-1, _move),
        "peer-port": _toggle("etcd_peer_port", 12380),
        "client-port": _toggle("etcd_port", 12379),
        "data-dir": _on_host(-1, _toggle("etcd_data", "/srv/etcd")),
    },
    "versions": {
        **{minor: _set(etcd_version=newest(minor)) for minor in ("3.5", "3.6", "3.7")},
        "patch": _set(etcd_version="3.6.11"),
    },
    "settings": {
        "snapshots": _toggle("etcd_snapshot_count", 4321),
        "quota": _toggle("etcd_quota", "16GiB"),
        "jwt": _toggle("etcd_auth_token", "jwt"),
        "backup": _toggle("etcd_backup"),
        "defrag": _toggle("etcd_defrag"),
        "exporter": _toggle("etcd_exporter_port", 9379),
    },
    "passwords": {
        "root-generation": _raise("etcd_root_password_generation"),
        "root-password": _give_root_password,
        "root-defaults": _delete("etcd_root_password", "etcd_root_password_generation"),
        "user": _all(
            _toggle("etcd_roles", {"app": [{"permission": "read", "prefix": "/app/"}]}),
            _toggle("etcd_users", {"app": {"roles": ["app"]}}),
        ),
    },
    "clients": {
        "client": _toggle("etcd_clients", {"pg": PATRONI}),
        "client-hosts": _on_client(_toggle("hosts", PATRONI["hosts"])),
        "client-password": _on_client(_raise("password_generation")),
        "client-name": _rename_client,
        "client-revoked": _on_client(_revoke),
    },
    "certificates": {
        "ca-trust": _trust_new_ca,
        "ca-sign": _sign_with_new_ca,
        "ca-only-new": _keep_only_new_ca,
        "ca-defaults": _delete("etcd_ca_trusted", "etcd_ca_signing"),
        "renew": _raise("etcd_cert_generation"),
        "logins": _toggle("etcd_cert_logins"),
        "logins-prepare": _set(etcd_cert_logins="prepare"),
        "logins-client": _log_in_by_certificate,
    },
    "restores": {
        "restore-survivor": _restore("etcd-1"),
        "restore-backup": _restore("latest"),
        "restore-source": _on_restore(_set(**{"from": "etcd-3"})),
        "restore-clean": _on_restore(_toggle("rm_former_data")),
        "restore-deleted": _delete("etcd_restore"),
    },
}
EDITS = {name: edit for edits in SUBJECTS.values() for name, edit in edits.items()}
