"""The steps that scripts/lab.sh takes: `python -m dev.demo STEP LAB STACK_FILE`."""

import sys
from contextlib import suppress
from pathlib import Path

from dev.clients.patroni import Pair
from dev.demo import stack_file
from dev.demo.stack_file import LAYOUT
from dev.lab import Lab, LabError
from etcd_component.model import resource_types
from etcd_component.model.errors import ReportedError
from etcd_component.state import backend
from etcd_component.state.decoding.stack import from_export

_NEXT = """
Patroni and PostgreSQL are on {first} and {second}. To see them, type:

  make status{stack}
  .venv/bin/python -m dev.lab exec {first} -- patronictl -c {config} list

To see a delivery, add `password_generation: 2` to their client in {file}, and type:

  make up{stack}"""


def _say(line: str) -> None:
    print(line, file=sys.stderr, flush=True)


def _both(pair: Pair, condition: str) -> bool:
    return all(pair.run_on_both(f"! {condition} || echo yes"))


def _rewrite(file: Path, text: str, verb: str) -> None:
    if text != file.read_text(encoding="utf-8"):
        file.write_text(text, encoding="utf-8")
        _say(f"{file}: {verb} the client of the lab's Patroni")


def declare(pair: Pair, file: Path) -> None:
    """Add the client to the stack."""
    text = stack_file.with_client(file.read_text(encoding="utf-8"), pair.addresses)
    _rewrite(file, text, "added")


def undeclare(_: Pair, file: Path) -> None:
    """Remove the client from the stack."""
    _rewrite(file, stack_file.without_client(file.read_text(encoding="utf-8")), "removed")


def boot(pair: Pair, _: Path) -> None:
    """Have the servers running. A new one has a Patroni that lacks only its DCS."""
    pair.lab.up_with_postgres(*pair.numbers)
    if not _both(pair, f"test -s {LAYOUT.file}"):
        pair.configure((LAYOUT, LAYOUT), failsafe_mode=True)
        pair.run_on_both(f"sed -i '1i namespace: /pg\\nscope: main' {LAYOUT.file}")


def start(pair: Pair, file: Path) -> None:
    """Start Patroni after its first delivery. One that the user has stopped stays stopped."""
    if _both(pair, "systemctl -q is-enabled patroni"):
        return
    if not _both(pair, f"grep -q ^etcd3: {LAYOUT.file}"):
        raise LabError(
            "Patroni is not started, because a server lacks its files. See the warnings above, and"
            f" check that `hosts` in {file} has {' and '.join(pair.addresses)}."
        )
    _say("Patroni: starting, and waiting for a primary and a replica")
    pair.start_patroni()


def explain(pair: Pair, file: Path) -> None:
    """Say what to type next."""
    (first, second), name = pair.addresses, file.stem.removeprefix("Pulumi.")
    stack = "" if name == "three" else f" STACK={name}"
    _say(_NEXT.format(first=first, second=second, stack=stack, file=file, config=LAYOUT.file))


def release(pair: Pair, file: Path) -> None:
    """Pause Patroni before a destroy, and print the URNs that are protected only by default."""
    stack = file.stem.removeprefix("Pulumi.")
    exported = backend.export_state(stack, secrets=False)
    if any(each.protected for each in from_export(exported).clusters.values()):
        return
    for each in exported["deployment"].get("resources") or ():
        if each["type"] == resource_types.SAFEGUARD and each.get("protect"):
            print(each["urn"])
    if {*pair.numbers} <= {node.number for node in pair.lab.nodes()} and pair.members():
        _say("Patroni: pausing, because it loses its etcd")
        # It may be paused already, or etcd may take no writes. A destroy accepts both.
        with suppress(LabError):
            pair.patronictl("pause", "--wait")


def remove(pair: Pair, _: Path) -> None:
    """Delete the servers with their databases."""
    for node in pair.lab.nodes():
        if node.number in pair.numbers:
            pair.lab.remove(node.number)


def main(step: str, lab: str, file: str) -> int:
    """Take one step; return the exit status."""
    functions = (declare, undeclare, boot, start, explain, release, remove)
    steps = {each.__name__: each for each in functions}
    try:
        steps[step](Pair(Lab.named(lab, say=_say), stack_file.NUMBERS), Path(file))
    # `Pair` asserts that Patroni starts in time.
    except (LabError, AssertionError, ReportedError) as error:
        _say(str(error))
        return 1
    except KeyboardInterrupt:
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
