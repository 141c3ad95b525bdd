"""Storing a backup in one target, a named place for backups: upload, compare, prune."""

from __future__ import annotations

import contextlib
import json
import time
from dataclasses import dataclass
from pathlib import Path

from etcd_component.shared.backups.backup import Keep, find_outdated
from etcd_component.shared.backups.backup_names import (
    MANIFEST,
    TESTED,
    VERIFIED,
    Listing,
    StoredBackup,
    listing,
    split_file_name,
)
from etcd_component.shared.backups.manifest import Manifest, UnknownSchema
from etcd_component.shared.backups.stores import (
    ABANDONED,
    AlreadyThere,
    DeleteDenied,
    LocalError,
    Locked,
    Store,
    StoreError,
)
from etcd_component.shared.io import files
from etcd_component.shared.io.output import doing, warn
from etcd_component.shared.machine import scratch


@dataclass(frozen=True)
class Target:
    """A named store of one cluster's backups."""

    name: str
    cluster: str
    store: Store
    stack: str = ""
    """The short ID of the stack whose backups count; empty for all stacks.

    See `backup_names.stack_of`.
    """

    def __str__(self) -> str:
        return f"{self.name} ({self.store.where})"

    def listing(self) -> Listing:
        """List the cluster's backups in the store. Raises StoreError."""
        doing(f"looking at {self}")
        return listing(self.cluster, self.store.files(), self.stack)

    def add(self, backup: StoredBackup, stored: Path, manifest: Manifest, work: Path) -> Path:
        """Store a backup and return the copy that was read back. Raises AlreadyThere, StoreError.

        The manifest is written last, so a snapshot counts as a backup only once it was read back
        unchanged.
        """
        doing(f"storing the backup in {self}")
        was_there = False
        try:
            self.store.put(backup.snapshot, stored)
        except AlreadyThere:
            # The existing file may be this very snapshot, if the answer to its upload was lost. So
            # go on, and let the checksum below decide.
            was_there = True
        doing(f"reading the backup back from {self}")
        copy = self._get(backup.snapshot, work / f"{self.name}.copy")
        if _checksum(copy) != manifest.stored_sha256:
            files.remove(copy)
            if was_there:
                raise AlreadyThere(
                    f"{self.store.where} has another snapshot with the name {backup.snapshot}; take"
                    " the backup again"
                )
            raise StoreError(
                f"{backup.snapshot} is not what was stored; delete it there, and look at who writes"
                " to this target"
            )
        self._put_text(backup.manifest, manifest.text, work)
        return copy

    def fetch_manifest(self, backup: StoredBackup, work: Path) -> Manifest:
        """Fetch and parse a backup's manifest. Raises StoreError."""
        try:
            return Manifest.parse(files.read_text(self._get(backup.manifest, work / "manifest")))
        except LocalError:
            raise
        except (StoreError, ValueError) as error:
            raise StoreError(
                f"the manifest of {backup.name} in {self} cannot be read: {error}"
            ) from None

    def verified_keys(self, backup: StoredBackup, work: Path) -> int | None:
        """Return the number of keys in a backup's verification note; None if it is unreadable."""
        if not backup.is_restorable:
            return None
        note = f"{backup.name}{VERIFIED if backup.is_verified else TESTED}"
        try:
            return int(json.loads(files.read_text(self._get(note, work / "note")))["keys"])
        except (StoreError, ValueError, KeyError, TypeError):
            return None

    def fetch(self, backup: StoredBackup, manifest: Manifest, work: Path) -> Path:
        """Fetch the stored snapshot, perhaps encrypted, and verify it. Raises StoreError."""
        doing(f"fetching {backup.name} from {self}")
        try:
            stored = self._get(backup.snapshot, work / backup.snapshot)
        except LocalError:
            raise
        except StoreError as error:
            raise StoreError(f"{backup.name} cannot be fetched from {self}: {error}") from None
        if _checksum(stored) != manifest.stored_sha256:
            raise StoreError(f"{backup.snapshot} in {self} is not what was stored there")
        return stored

    def add_verification(
        self, backup: StoredBackup, text: str, work: Path, *, is_decrypted: bool = True
    ) -> None:
        """Record that a backup was restored successfully. Raises StoreError.

        `is_decrypted` is true if the stored file itself was restored, and false if the snapshot was
        restored before its encryption.
        """
        self._put_text(f"{backup.name}{VERIFIED if is_decrypted else TESTED}", text, work)

    def _get(self, name: str, file: Path) -> Path:
        """Fetch a file, replacing any local file of that name. Raises StoreError."""
        files.remove(file)
        self.store.get(name, file)
        return file

    def _put_text(self, name: str, text: str, work: Path) -> None:
        """Store a text. Raises StoreError, OSError."""
        file = work / name
        files.remove(file)
        # Not files.atomic_write, which needs root: the command line runs this as any user.
        file.touch(0o600)
        file.write_text(text, encoding="utf-8")
        try:
            self.store.put(name, file)
        except AlreadyThere:
            pass
        finally:
            files.remove(file)

    def prune(self, keep: Keep) -> None:
        """Delete the backups that the rules no longer keep. Raises StoreError.

        Only warn if the access key may not delete, if a manifest cannot be fetched, or if
        unfinished uploads cannot be removed.
        """
        doing(f"pruning {self}")
        try:
            if errors := self._remove_outdated(keep):
                warn(
                    f"target {self.name}: old backups are kept until their manifests can be"
                    f" fetched: {errors[0]}"
                )
        except DeleteDenied as error:
            warn(f"target {self.name}: {explain_denied_deletion(error)}")
        if problem := self.clean_up():
            warn(f"target {self.name}: {problem}")

    def prune_first(self, keep: Keep) -> None:
        """Prune to free space before an upload. Ignore errors, which the upload will report."""
        doing(f"pruning {self}")
        with contextlib.suppress(StoreError, OSError):
            self._remove_outdated(keep)

    def clean_up(self) -> str:
        """Remove what interrupted uploads left. Return why that failed, or "" on success."""
        try:
            self.store.clean_up(self._is_own)
        except StoreError as error:
            return f"unfinished uploads could not be deleted: {error}"
        return ""

    def _is_own(self, file: str) -> bool:
        name, _ = split_file_name(file)
        return name is not None and (name.cluster, name.stack) == (self.cluster, self.stack)

    def _remove_outdated(self, keep: Keep) -> list[StoreError]:
        """Delete the outdated backups and the abandoned incomplete ones.

        Return an error for each backup that stays because its manifest cannot be fetched.
        """
        held = self.listing()
        present = [backup for backup in held.backups if not backup.is_ahead]
        unwanted = {backup.name: [*backup.files] for backup in find_outdated(present, keep)}
        for file in held.incomplete:
            name, _ = split_file_name(file)
            if name and time.time() - name.taken > ABANDONED:
                unwanted.setdefault(name, []).append(file)
        errors = []
        for name, parts in unwanted.items():
            manifest = f"{name}{MANIFEST}"
            try:
                if manifest in parts and self._has_unknown_format(manifest):
                    continue
            except StoreError as error:
                errors.append(error)
                continue
            with contextlib.suppress(Locked):
                for file in parts:
                    self.store.remove(file)
        return errors

    def _has_unknown_format(self, manifest: str) -> bool:
        """Return whether a manifest has another release's schema. Raises StoreError.

        Such a backup is not pruned, because only that release knows which files belong to it.
        """
        # Download into memory, because /tmp may be on the full disk that is being pruned.
        with scratch.directory("etcd-prune-") as work:
            try:
                Manifest.parse(files.read_text(self._get(manifest, Path(work, "manifest"))))
            except ValueError as error:
                return isinstance(error, UnknownSchema)
        return False


def _checksum(download: Path) -> str:
    """Return the SHA-256 of a fetched file. Raises LocalError if this machine cannot read it."""
    if checksum := files.sha256_of(download):
        return checksum
    raise LocalError(
        f"{download} was fetched, but this machine cannot read it. Check its disk (`dmesg` shows"
        " the errors) and run this again"
    )


def explain_denied_deletion(error: StoreError) -> str:
    """Explain a store's refusal to delete, and give the fix."""
    return (
        f"old backups could not be deleted: {error}. If a lifecycle rule or another program"
        " deletes them, set `prune: false` on the target"
    )
