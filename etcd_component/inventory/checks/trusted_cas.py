"""Checks of the CAs that a cluster trusts, and of the CA that signs its certificates."""

from dataclasses import replace

from etcd_component.advice.text import Text
from etcd_component.inventory.reading.variables import Vars
from etcd_component.inventory.schema.parameters import PARAMETERS
from etcd_component.inventory.stack_config import BuildContext
from etcd_component.model import EXTERNAL, Cluster, Settings
from etcd_component.model.errors import Diagnostics
from etcd_component.shared.operations.table_rows import REPLACE_EXPIRED_CA

PLACEHOLDER_DOMAIN = ".unknown.invalid"
"""The suffix of an address that a preview does not know yet. It never resolves (RFC 6761)."""


def check(settings: Settings, vars_: Vars, diagnostics: Diagnostics, *, is_adopted: bool) -> None:
    """Check that one of the trusted CAs signs, and that its certificate and key are set.

    `is_adopted` means that the stack takes over, or took over, an existing cluster. Its members can
    keep their certificates, so the CA's key is not required.
    """
    if any(
        name in vars_ and getattr(settings, PARAMETERS[name].field) is None
        for name in ("etcd_ca_trusted", "etcd_ca_signing")
    ):
        return  # One of the two is invalid and was already reported, so skip the checks.
    trusted, signer = settings.authorities, settings.signer
    names = ", ".join(str(authority) for authority in trusted)
    if len(settings.ca_trusted or ()) > 1 and settings.ca_signing is None:
        diagnostics.error(
            vars_["etcd_ca_trusted"].location,
            Text("{etcd_ca_signing} is required with several trusted CAs ({names})", names=names),
            "set it to the old CA until all members trust the new one",
        )
    elif signer not in trusted:
        diagnostics.error(
            vars_["etcd_ca_signing"].location,
            f"CA {signer} is not trusted, only {names}",
            Text(
                "add it to {etcd_ca_trusted} first, and let it sign in a later update; if you have"
                " deleted or shortened that list, restore it"
            ),
        )
    elif settings.keeps_certificates and "etcd_ca_key" not in vars_ and not is_adopted:
        diagnostics.error(
            vars_["etcd_ca_cert"].location,
            Text("{etcd_ca_key} is required while this CA signs"),
            "set it as a secret",
        )
    if EXTERNAL in trusted and "etcd_ca_cert" not in vars_:
        diagnostics.error(
            vars_["etcd_ca_trusted"].location,
            Text("{etcd_ca_cert} is required for the CA {external}", external=EXTERNAL),
            f"set it, or remove {EXTERNAL} from the list",
        )
    if settings.ca_key and "etcd_ca_cert" not in vars_:
        diagnostics.error(
            vars_["etcd_ca_key"].location,
            Text("{etcd_ca_key} is set without {etcd_ca_cert}"),
            "set both or neither",
        )


def check_external_ca(
    cluster: Cluster, vars_: Vars, context: BuildContext, diagnostics: Diagnostics
) -> Settings:
    """Check that the CA in `etcd_ca_cert` can sign for the instances.

    Returns the settings with the CA's certificates in order, the signing certificate first. An
    expired CA is only a warning if the cluster already runs with it, or if the caller does not need
    a valid CA.
    """
    settings, instances = cluster.settings, cluster.instances
    if settings.ca_cert is None or EXTERNAL not in settings.authorities:
        return settings
    # Imported here because the import takes a tenth of a second.
    from etcd_component.inventory.checks import external_ca

    names = {name for instance in instances for name in instance.dns_names}
    dns_names = sorted(name for name in names if not name.endswith(PLACEHOLDER_DOMAIN))
    addresses = sorted({address for instance in instances for address in instance.ip_addresses})
    key = settings.ca_key if context.knows_ca and settings.signer == EXTERNAL else None
    result = external_ca.examine(settings.ca_cert, key, dns_names, addresses)
    in_use = context.previous.cluster(cluster.name).pki.signers if context.needs_ca else None
    for problem in result.problems:
        location = vars_[problem.parameter].location
        if problem.is_expiry and (in_use is None or result.cert in in_use):
            diagnostics.warn(
                Text(
                    "{location}: {problem}; {fix}",
                    location=location,
                    problem=problem.problem,
                    fix=REPLACE_EXPIRED_CA,
                )
            )
        else:
            diagnostics.error(location, problem.problem, problem.fix)
    if result.warning:
        diagnostics.warn(result.warning)
    return replace(settings, ca_cert=result.cert)
