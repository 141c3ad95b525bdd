"""The table of docs/reference/inventory.md, from the constants that the readers check."""

from typing import Final

from dev.reference.markdown import table
from etcd_component.inventory import stack_config, values
from etcd_component.inventory.building import access
from etcd_component.inventory.reading import limits
from etcd_component.plan.access import size_limit
from etcd_component.shared.values.sizes import MIB
from etcd_component.text import yaml_nodes

_COUNTS: Final = {
    "groups": limits.MAX_GROUPS,
    "lines of hosts, with ranges expanded": limits.MAX_HOSTS,
    "lines with an `etcd_seq`": limits.MAX_INSTANCES,
    "instances on one machine": limits.MAX_NEIGHBOURS,
    "characters in the name of a group or host": limits.MAX_NAME,
    "users of a cluster, and its roles, each with those of its clients": size_limit.MAX_DECLARED,
    "entries in each of `etcd_roles`, `etcd_users` and `etcd_clients`, if a cluster already has"
    " more": access.MAX_ENTRIES,
    "permissions of all roles, plus roles of all users": access.MAX_GRANTS,
    "keys and values, without other programs' variables; every"
    f" {yaml_nodes.TEXT_PER_VALUE} characters of a text count as one more": yaml_nodes.MAX_VALUES,
    "all keys and values, with YAML aliases expanded": yaml_nodes.MAX_EXPANDED,
    "depth of nested mappings and lists": yaml_nodes.MAX_DEPTH,
    "files and directories of one group or host in `group_vars` and `host_vars`": limits.MAX_FILES,
}
_SIZES: Final = {
    "one file of the inventory": limits.MAX_BYTES,
    "`group_vars` and `host_vars` together": limits.MAX_FOLDER_BYTES,
    "the `checksumsFile`": stack_config.MAX_CHECKSUMS_BYTES,
    "names and keys of all roles, users and clients, as a command line": access.MAX_COMMAND_BYTES,
    "a URL, `credential_process`, `etcd_no_proxy`, `etcd_cert_names`, `etcd_revoked` or"
    " `alertmanager`, as a command line": values.MAX_LIST_BYTES,
    "a login name, or a path on a node": values.MAX_TEXT_BYTES,
}


def tables() -> dict[str, str]:
    """Return the table by the name of its marker."""
    return {"limits": _of_limits()}


def _of_limits() -> str:
    counts = ((subject, f"{count:,}") for subject, count in _COUNTS.items())
    sizes = (
        (subject, f"{size:,} bytes" if size % MIB else f"{size // MIB} MiB")
        for subject, size in _SIZES.items()
    )
    return table(("what", "limit"), (*counts, *sizes))
