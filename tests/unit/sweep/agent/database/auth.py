"""The users and roles of an etcd, with the errors of `server/auth/store.go`."""

import base64
from dataclasses import dataclass, field

from etcd_component.etcd_api.errors import etcd_error


def _require(condition, message):
    if not condition:
        raise etcd_error(f"etcdserver: {message}")


@dataclass
class Auth:
    """A password is its own hash. A token lasts until its user's password changes."""

    is_enabled: bool = False
    passwords: dict[str, str | None] = field(default_factory=dict)
    """By user; None for one that was created without a password."""
    users: dict[str, set[str]] = field(default_factory=dict)
    """The roles of each."""
    roles: dict[str, dict[tuple[str, str], str]] = field(default_factory=dict)
    """The access of each, by `key` and `range_end` in base64."""

    def add(self, user, password, *roles):
        self.passwords[user], self.users[user] = password, {*roles}
        for role in roles:
            self.roles.setdefault(role, {})

    def require_root(self, token):
        """Raise what etcd answers to an administrative request with this token."""
        if self.is_enabled:
            _require(token, "user name is empty")
            user, _, password = token.partition(":")
            _require(self.passwords.get(user) == password, "invalid auth token")
            _require("root" in self.users[user], "permission denied")

    def call(self, method, body):
        """Return the answer to a method below `auth/`."""
        kind, _, verb = method.partition("/")
        if kind == "user":
            return self._user(verb, body.get("user") or body.get("name"), body) or {}
        if kind == "role":
            return self._role(verb, body.get("role") or body.get("name"), body) or {}
        if kind == "authenticate":
            _require(self.is_enabled, "authentication is not enabled")
            is_right = self.passwords.get(body["name"]) == body.get("password", "")
            _require(is_right, "authentication failed, invalid user ID or password")
            return {"token": f"{body['name']}:{body['password']}"}
        if kind == "enable":
            _require("root" in self.users.get("root", ()), "root user does not have root role")
            self.is_enabled = True
        return {"enabled": self.is_enabled}

    def _user(self, verb, name, body):
        if verb == "list":
            return {"users": sorted(self.users)}
        if verb == "add":
            _require(name not in self.users, "user name already exists")
            return self.add(name, body.get("password"))
        _require(name in self.users, "user name not found")
        match verb:
            case "get":
                return {"roles": sorted(self.users[name])}
            case "delete":
                _require(name != "root" or not self.is_enabled, "invalid auth management")
                del self.users[name], self.passwords[name]
            case "changepw" if self.passwords[name] is not None:
                hashed = base64.b64decode(body.get("hashedPassword", "")).decode()
                self.passwords[name] = hashed or body["password"]
            case "grant":
                _require(body["role"] in {"root", *self.roles}, "role name not found")
                self.users[name].add(body["role"])
            case "revoke":
                _require(body["role"] in self.users[name], "role is not granted to the user")
                self.users[name].remove(body["role"])
        return None

    def _role(self, verb, name, body):
        if verb == "list":
            return {"roles": sorted(self.roles)}
        if verb == "add":
            _require(name not in self.roles, "role name already exists")
            self.roles[name] = {}
        _require(name in self.roles, "role name not found")
        granted, permission = self.roles[name], body.get("perm", body)
        span = permission.get("key"), permission.get("range_end", "")
        match verb:
            case "get":
                rows = ((access, *keys) for keys, access in sorted(granted.items()))
                fields = ("permType", "key", "range_end")
                return {"perm": [dict(zip(fields, row, strict=True)) for row in rows]}
            case "delete":
                del self.roles[name]
                for roles in self.users.values():
                    roles.discard(name)
            case "grant":
                granted[span] = permission["permType"]
            case "revoke":
                _require(granted.pop(span, None), "permission is not granted to the role")
        return None
