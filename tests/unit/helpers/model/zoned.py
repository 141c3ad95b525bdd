"""Models of clusters with zones."""

from dataclasses import replace

from tests.unit.helpers.program.recording import cluster


def zoned(layout, leader=None, **flags):
    """An instance for each zone in `layout`, where `-` is none. `lost=3` marks the third."""
    model = cluster(len(layout), leader_zone=leader)
    instances = (
        replace(
            each,
            zone=None if zone == "-" else zone,
            **{flag: seq == each.seq for flag, seq in flags.items()},
        )
        for each, zone in zip(model.instances, layout, strict=True)
    )
    return replace(model, instances=tuple(instances))
