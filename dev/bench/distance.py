"""A create from a distance, as from a laptop or a build machine to a cloud."""

from dev.bench import bare
from dev.bench.members import SIZE
from dev.bench.site import Site

MILLISECONDS = 40
"""The round trip of SSH. The nodes stay close to each other and to etcd's archive."""

ROWS = (
    (f"create, {MILLISECONDS} ms away", "far_create", "s"),
    ("  the same with plain ssh", "far_bare", "s"),
)


def create_from_afar(site: Site) -> dict[str, float]:
    """Create three members with plain ssh and with Pulumi. Leaves an empty state."""
    site.forget()
    inventory = site.configure(SIZE)
    with site.lab.delayed_ssh(MILLISECONDS):
        site.fresh(SIZE)
        plain_ssh = bare.put_cluster(site, inventory)
        site.fresh(SIZE)
        create = site.up().seconds
    site.forget()
    return {"far_bare": plain_ssh, "far_create": create}
