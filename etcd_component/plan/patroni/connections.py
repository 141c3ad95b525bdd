"""The edits after which Patroni may not reach or trust the members."""

from collections.abc import Iterator

from etcd_component.advice import clients as table
from etcd_component.advice import database_servers
from etcd_component.advice.codes import Coded
from etcd_component.advice.text import Text
from etcd_component.model import Authority
from etcd_component.plan.access.client_commands import ClientCommands, clients_of_kind
from etcd_component.plan.patroni.risk import (
    COPY_FIRST,
    Certain,
    Possible,
    Risk,
    must_show,
)
from etcd_component.plan.types import ClusterPlan
from etcd_component.shared.values.parsing import value_in, without_port


def risks(
    plan: ClusterPlan,
    commands: ClientCommands,
    *,
    is_delivered: bool = False,
    is_recovery: bool = False,
) -> Iterator[Risk]:
    """Yield the ways in which this edit may cut off Patroni, whatever its scope.

    `is_delivered` means that the update writes the scope's files on its servers. The changes of CAs
    are then left out, because `early_edits` checks them on those servers. In the recovery of a
    whole cluster, new endpoints are part of that recovery, and so are left out too.
    """
    needs, settings = {each.need for each in plan.client_needs}, plan.cluster.settings
    if not is_recovery:
        yield from _endpoint_risks(plan, commands, is_delivered=is_delivered)
    if table.NEW_SIGNER in needs and not is_delivered:
        check = must_show(database_servers.trusted_cas_command(), _ca_name(plan, settings.signer))
        yield Possible(
            Coded("signer-may-be-untrusted", "it does not trust the CA that signs from now on"),
            f"{check}. {COPY_FIRST}",
            renews_files=True,
            afterwards="" if plan.trust_change.tries_new_files else None,
        )
    if table.REMOVED_CA in needs and not is_delivered:
        staying = " or ".join(_ca_name(plan, each) for each in settings.authorities)
        yield Possible(
            Coded(
                "removed-ca-may-be-in-use", "it still has a certificate of the CA that is removed"
            ),
            f"{must_show(database_servers.certificate_command('issuer'), staying)}. {COPY_FIRST}",
            renews_files=True,
            afterwards="",
        )
    if table.NARROWER_TLS in needs:
        yield Possible(
            Coded(
                "tls-may-be-too-narrow",
                "it supports none of the TLS versions and cipher suites that stay",
            ),
            "On each database server, `openssl ciphers -s -stdname` must show"
            f" {_name_remaining_ciphers(plan)}",
            afterwards="",
        )
    if table.REMOVED_NAMES in needs or _closes_listeners(plan):
        yield Possible(
            Coded(
                "removed-name-may-be-in-use",
                "it connects by a name or address that the members no longer serve",
            ),
            _advise_on_hosts(plan, is_delivered=is_delivered),
            needs_writes=True,
        )


def _endpoint_risks(
    plan: ClusterPlan, commands: ClientCommands, *, is_delivered: bool
) -> Iterator[Risk]:
    """Yield the risk that none of the endpoints that Patroni knows stays.

    A half-done update has already installed its endpoints, so compare with the last finished update
    too.
    """
    previous, cluster = plan.previous, plan.cluster
    replaces_installed = any(each.need is table.ALL_ENDPOINTS for each in plan.client_needs)
    keeps_published = not {*previous.endpoints}.isdisjoint(cluster.endpoints)
    reverts = keeps_published or any(
        each.repeats_rollout and not each.restarts for each in plan.staying
    )
    replaces_published = previous.under_way and previous.endpoints and not keeps_published
    delivered = cluster.settings.deliveries
    clients = [each for each in clients_of_kind(plan, table.PATRONI) if each not in delivered]
    by_hand = f"set `hosts` to {','.join(cluster.endpoints)} on each database server"
    install = commands.install_advice(clients) if clients else by_hand
    if is_delivered:
        install = "see that it has delivered the files to each database server"
    if replaces_installed and reverts:
        yield Possible(
            Coded(
                "reverted-endpoints-may-be-in-use",
                "it has only the endpoints of the half-done update",
            ),
            _advise_on_hosts(plan, is_delivered=is_delivered),
        )
    elif replaces_installed or replaces_published:
        wanted = {previous.instance(each.name).declared_client_url for each in cluster.voters}
        # Do not offer the failsafe mode as a way out. Patroni must restart to get the new
        # endpoints, and cannot be paused once it has lost etcd.
        yield Certain(
            Coded("all-endpoints-replaced", "none of the endpoints stays"),
            Text(
                "{install}; {restart}, on the primary first",
                restart=database_servers.advise_activation("restart"),
                install=install,
            ),
            has_begun=not replaces_installed or wanted == {*cluster.client_urls},
        )


def _advise_on_hosts(plan: ClusterPlan, *, is_delivered: bool) -> str:
    trial = f"only when `{database_servers.TRY_LOGIN}` prints its table"
    if is_delivered:
        return (
            "It takes the endpoints from its files only when it starts. If it was started with none"
            f" that stays, such as {plan.cluster.endpoints[0]}, pause it first, and restart it"
            f" after the update, but {trial}"
        )
    staying = f"only hosts that stay, such as {plan.cluster.endpoints[0]}"
    return (
        f"{must_show(database_servers.SHOW_HOSTS, staying)}. Otherwise, or if they have changed"
        f" since Patroni started, pause it, and restart it with those, but {trial}"
    )


def _name_remaining_ciphers(plan: ClusterPlan) -> str:
    """Name the TLS versions and cipher suites that stay, as openssl lists them.

    For TLS 1.3 that is only the version, because Go does not allow a choice among its suites.
    """
    options = plan.cluster.settings.options
    staying = [] if options.get("tls-max-version") == "TLS1.2" else ["TLSv1.3"]
    if options.get("tls-min-version") != "TLS1.3":
        suites = options.get("cipher-suites")
        staying += suites if suites and isinstance(suites, list | tuple) else ["TLSv1.2"]
    return " or ".join(staying)


def _closes_listeners(plan: ClusterPlan) -> bool:
    def hosts(config: str) -> set[str]:
        urls = filter(None, value_in(config, "listen-client-urls").split(","))
        return {without_port(url) for url in urls}

    return any(
        hosts(plan.previous.instance(each.name).etcd_config) - new
        for each in plan.restarting
        if (new := hosts(each.files.config)).isdisjoint({"https://0.0.0.0", "https://[::]"})
        and not each.is_moving
    )


def _ca_name(plan: ClusterPlan, authority: Authority) -> str:
    # Import only here, because the import takes a tenth of a second.
    from cryptography import x509

    try:
        subject = x509.load_pem_x509_certificate(plan.pki.trust.pems[authority].encode()).subject
    except (KeyError, ValueError):
        return f"CA {authority}"
    names = subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)
    return str(names[0].value) if names else subject.rfc4514_string()
