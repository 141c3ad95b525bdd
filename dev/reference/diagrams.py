"""The diagrams in docs/pictures."""

from collections.abc import Iterator

from dev.reference.drawing import AMBER, BLUE, GREEN, GREY, RED, arrow, box, picture, words


def files() -> dict[str, str]:
    """The text of each, by the name of its file."""
    return {
        "overview.svg": _overview(),
        "member-states.svg": _member_states(),
        "ca-rotation.svg": _ca_rotation(),
        "patroni-migration.svg": _patroni_migration(),
        "architecture.svg": _architecture(),
    }


def _overview() -> str:
    return picture(
        "Who talks to whom",
        470,
        box((15, 15, 200, 60), GREEN, "*Database servers\nPatroni, vip-manager"),
        arrow("M315 45 H217", dashed=True),
        words(267, 31, "22, SSH:"),
        words(267, 61, "their files"),
        arrow("M50 75 V145"),
        words(60, 110, "*2379, TLS\nall reads and writes", "start"),
        box(
            (315, 15, 270, 60), AMBER, "*Pulumi and etcd-cluster\non your machine or in a pipeline"
        ),
        arrow("M350 75 V145", dashed=True),
        words(360, 110, "22, SSH: changes\n2379, if open: health checks", "start"),
        box((15, 147, 570, 135), GREY),
        *(
            box((35 + 200 * n, 165, 130, 56), BLUE, f"*etcd-{n + 1}\na Linux node")
            for n in range(3)
        ),
        arrow("M167 193 H233", both=True),
        arrow("M367 193 H433", both=True),
        arrow("M100 223 V245 H500 V223", both=True),
        words(300, 262, "2380, TLS: Raft between the members"),
        arrow("M50 350 V284"),
        words(60, 317, "2379: etcd's metrics\n2381: node metrics", "start"),
        box((15, 350, 235, 50), GREY, "*Monitor\noptional"),
        arrow("M350 282 V348"),
        words(360, 317, "443 (S3) or 22 (SFTP)\nsent by a timer on the nodes", "start"),
        box((315, 350, 270, 50), GREY, "*Off-site backups\noptional"),
        words(
            300,
            435,
            "*Pulumi is not in the data path.\nThe dashed connections exist only during a command.",
        ),
    )


def _member_states() -> str:
    return picture(
        "The states of a member",
        460,
        box((110, 15, 170, 54), GREY, "*Declared\nin the inventory"),
        arrow("M195 69 V133"),
        words(205, 100, "joins a running cluster", "start"),
        arrow("M110 42 H95 V282 H108"),
        words(85, 162, "founds\na new\ncluster", "end"),
        box((110, 135, 170, 54), BLUE, "*Learner\ncopies the data"),
        arrow("M195 189 V253"),
        words(205, 220, "is promoted when in sync", "start"),
        box((110, 255, 170, 54), GREEN, "*Voter\nfollower or leader"),
        arrow("M280 273 H413"),
        words(347, 260, "fails or restarts"),
        arrow("M415 291 H282"),
        words(347, 315, "returns with\nits data"),
        box((415, 255, 170, 54), AMBER, "*Down\nstill a member"),
        arrow("M500 255 V162 H282"),
        words(410, 138, "its data is lost or damaged:\n*etcd_rejoin"),
        arrow("M195 309 V388"),
        words(185, 348, "is deleted from\nthe inventory", "end"),
        arrow("M500 309 V417 H282"),
        words(392, 393, "will never come back:\n*etcd_lost"),
        box((110, 390, 170, 54), RED, "*Removed\nno longer a member"),
    )


def _steps(heads: tuple[str, str], *rows: tuple[str, str, str, str]) -> Iterator[str]:
    """Steps from top to bottom. A row has a colour, the step, and its state under each head."""
    yield words(362, 25, heads[0]) + words(515, 25, heads[1])
    for number, (colour, step, first, second) in enumerate(rows):
        top = 45 + 94 * number
        if number:
            yield arrow(f"M147 {top - 24} v22")
        yield box((15, top, 265, 70), colour, step)
        yield box((290, top, 145, 70), "white", first)
        yield box((445, top, 140, 70), "white", second)


def _ca_rotation() -> str:
    steps = _steps(
        ("*Members", "*Clients then need"),
        (
            BLUE,
            "*1. Trust both CAs\netcd_ca_trusted: [1, 2]\netcd_ca_signing: 1",
            "trust CA 1 and 2\nsigned by CA 1\n*rolling restart",
            "the certificates\nof both CAs",
        ),
        (
            AMBER,
            "*2. Sign with the new CA\netcd_ca_signing: 2",
            "trust CA 1 and 2\nsigned by CA 2\n*no restart",
            "their new\ncertificate and key",
        ),
        (
            GREEN,
            "*3. Remove the old CA\netcd_ca_trusted: [2]",
            "trust CA 2\nsigned by CA 2\n*rolling restart",
            "CA 2 alone, to\nstop trusting CA 1",
        ),
    )
    note = words(300, 328, "All clients need their files before you start the next step.")
    return picture("The three steps of a CA rotation", 350, *steps, note)


def _patroni_migration() -> str:
    steps = _steps(
        ("*Patroni uses", "*Automatic failover"),
        (BLUE, "*Create the new cluster\npulumi up", "the old etcd", "on"),
        (AMBER, "*Pause\npatronictl pause --wait", "the old etcd", "*off"),
        (
            AMBER,
            "*Switch\nthe primary, each replica,\nthen vip-manager",
            "some servers the\nold, some the new",
            "*off",
        ),
        (AMBER, "*Check\netcd-cluster arrived", "the new cluster", "*off"),
        (GREEN, "*Resume\npatronictl resume --wait", "the new cluster", "on"),
    )
    note = "PostgreSQL keeps running.\n*Without the pause, the switch leads to two primaries."
    return picture("The migration of Patroni", 555, *steps, words(300, 523, note))


def _architecture() -> str:
    return picture(
        "One update, from the inventory to etcd",
        640,
        box((35, 15, 165, 54), GREY, "*state\nthe last update"),
        box((217, 15, 166, 54), GREY, "*inventory\nYAML or arguments"),
        box((400, 15, 165, 54), GREY, "*observe\nasks the machines"),
        *(arrow(f"M{x} 69 V118") for x in (117, 300, 465)),
        words(127, 93, "records", "start"),
        words(310, 93, "model", "start"),
        words(475, 93, "observations", "start"),
        box(
            (35, 120, 530, 76),
            GREEN,
            "*plan: one frozen ClusterPlan for each cluster\n"
            "members, machines, restore, destroy, adoption,\npki, access, settings",
        ),
        *(arrow(f"M{x} 196 V238") for x in (117, 300, 482)),
        box((35, 240, 165, 54), AMBER, "*resources/steps\nregister it"),
        box((217, 240, 166, 54), GREEN, "*plan/checks.py\nrefuses or warns"),
        box((400, 240, 165, 54), GREEN, "*preview\nputs it into words"),
        arrow("M117 294 V353"),
        words(127, 324, "Commands, if no check refuses", "start"),
        box((35, 355, 165, 54), AMBER, "*Pulumi's engine\nstores their results"),
        arrow("M35 382 H15 V42 H33", dashed=True),
        arrow("M482 355 V296"),
        words(492, 324, "drift", "start"),
        box((400, 355, 165, 54), GREY, "*status\ncollects and finds"),
        arrow("M400 382 H367"),
        box((235, 355, 130, 54), GREY, "*cli\netcd-cluster"),
        arrow("M117 409 V468"),
        words(127, 439, "SSH", "start"),
        arrow("M482 470 V411"),
        words(472, 439, "facts and health", "end"),
        box((35, 470, 530, 54), BLUE, "*agent and etcd, on each node\nobserve, decide, act"),
        arrow("M565 497 H585 V42 H567"),
        box(
            (35, 540, 530, 54),
            GREY,
            "*shared, advice, etcd_api\nrules and formats for both the program and the agent",
        ),
        words(300, 617, "Green code is pure. The dashed arrow leads to the next update."),
    )
