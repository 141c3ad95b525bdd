"""What a database holds, in files that the agent can read."""

import base64
import hashlib
import json
import re
from dataclasses import dataclass, field

from etcd_component.agent.etcd import accounts
from etcd_component.shared.restore import database_file
from etcd_component.shared.restore.protobuf import encode
from tests.unit.helpers.etcd import databases
from tests.unit.sweep.agent.database.auth import Auth

_ACCESSES = ("READ", "WRITE", "READWRITE")


@dataclass
class Contents:
    revision: int
    keys: dict[str, str]
    auth: Auth
    members: list[dict] = field(default_factory=list)
    index: int = 9

    @classmethod
    def read(cls, file):
        """Raises Damaged, OSError."""
        database, auth = database_file.check(file), Auth(is_enabled=True)
        hashes = accounts.password_hashes(file)
        for user, roles in accounts.users(file).items():
            auth.add(user, hashes[user].decode(), *roles)
        for role, permissions in accounts.roles(file).items():
            auth.roles[role] = {}
            for each in permissions:
                auth.call("role/grant", {"name": role, "perm": each.as_json()})
        found = database_file.find_keys(file, re.compile(b"/"))
        keys = {key.decode(): value.decode() for key, value in found.items()}
        members = [*map(json.loads, database_file.read_values(file, b"members"))]
        return cls(database.revision, keys, auth, members, database.index)

    def database(self):
        return databases.database(
            self.revision,
            self.index,
            pages=3,
            members=self.members,
            keys=dict(sorted(self.keys.items())),
            authUsers={name.encode(): self._user(name) for name in sorted(self.auth.users)},
            authRoles={name.encode(): self._role(name) for name in sorted(self.auth.roles)},
        )

    def snapshot(self):
        return self.database() + hashlib.sha256(self.database()).digest()

    def _user(self, name):
        roles = (encode({3: role.encode()}) for role in sorted(self.auth.users[name]))
        return encode({1: name.encode(), 2: self.auth.passwords[name].encode()}) + b"".join(roles)

    def _role(self, name):
        permissions = (
            encode({1: _ACCESSES.index(access), 2: base64.b64decode(key), 3: base64.b64decode(end)})
            for (key, end), access in sorted(self.auth.roles[name].items())
        )
        return encode({1: name.encode()}) + b"".join(encode({2: each}) for each in permissions)
