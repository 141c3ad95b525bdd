"""The commands `client`, which writes a client's files, and `client-replaced`."""

from pathlib import Path

from etcd_component.advice.remedy import UP, Remedy
from etcd_component.advice.text import Text
from etcd_component.cli import atomic_write, terminal
from etcd_component.cli.commands import outputs
from etcd_component.cli.commands.recover import recover
from etcd_component.model.decoding import from_json
from etcd_component.model.errors import ReportedError
from etcd_component.render.client_files import CA, CERTIFICATE, KEY, ClientBundle, config_files
from etcd_component.state import backend, editing
from etcd_component.text.suggestions import hint


def run(stack: str, name: str, directory: Path, at: str | None, cluster: str | None) -> None:
    """Write the files of a client into a directory, and print which ones changed.

    `at` is their directory on the client's machine, by default the same. `cluster` is required
    if several clusters of the stack have a client of that name. Raises ReportedError.
    """
    client = find_client(stack, name, cluster)
    texts = config_files(client, at or str(directory.absolute()))
    files = {KEY: client.key, CERTIFICATE: client.cert, CA: client.ca, **dict(texts)}
    try:
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        atomic_write.add_gitignore(directory)
        changed = atomic_write.write_files(directory, files)
    except OSError as error:
        raise ReportedError(f"cannot write to {directory}: {error.strerror}") from None
    result = f"wrote {', '.join(changed)}" if changed else "all files are up to date"
    terminal.show(f"{name}: {result} ({directory})")


def replaced(stack: str, name: str, cluster: str | None) -> None:
    """Record that each machine of a client has its current files. Raises ReportedError."""
    client = find_client(stack, name, cluster)
    recover(stack)
    state = backend.export_state(stack, secrets=False)
    backend.require_at_rest(stack, state)
    if editing.forget_former_files(state["deployment"], client.cluster, name):
        backend.import_state(stack, state)
        terminal.show(f"{name}: recorded that all its machines have the current files")
    else:
        terminal.show(f"{name}: the stack remembers no former files, so no changes were made")


def find_client(stack: str, name: str, cluster: str | None) -> ClientBundle:
    """Return the named client from the output `clients`. Raises ReportedError."""
    clients = [
        from_json(ClientBundle, client)
        for by_name in outputs.read_revealed(stack)["clients"].values()
        for client in by_name.values()
    ]
    if not clients:
        raise ReportedError(
            Text(
                "the stack {stack} has no clients; {fix}",
                stack=stack,
                fix=Remedy("declare one in {etcd_clients} and run {up}", up=UP),
            )
        )
    candidates = [client for client in clients if cluster in (None, client.cluster)]
    if not candidates:
        clusters = sorted({client.cluster for client in clients})
        raise ReportedError(
            f"there is no cluster {cluster} with clients; choose one of: {', '.join(clusters)}"
        )
    matches = [client for client in candidates if client.name == name]
    if not matches:
        names = sorted({client.name for client in candidates})
        problem = f"there is no client {name}; {hint(name, names, '')}".rstrip()
        raise ReportedError(
            Text(
                "{problem} Existing clients: {names}. A user of {etcd_users} gets no certificate;"
                " declare it in {etcd_clients} instead",
                problem=problem,
                names=", ".join(names),
            )
        )
    if len(matches) > 1:
        clusters = sorted(client.cluster for client in matches)
        raise ReportedError(
            f"there is a client {name} in the clusters {' and '.join(clusters)};"
            f" choose one, such as --cluster {clusters[0]}"
        )
    return matches[0]
