"""A fake that answers the requests that the reader of scopes sends to etcd."""

import base64
from bisect import bisect_left


def _encoded(text):
    return base64.b64encode(text.encode()).decode()


class Store:
    """Each member's key has a lease. `ages` has the seconds since a renewal, by member."""

    def __init__(self, values, ages=None):
        self.values, self.ages, self.calls = values, ages or {}, []
        self._keys = sorted(key.encode() for key in values)
        self._leased = dict(enumerate((key for key in values if "conn_url" in values[key]), 1))
        self._lease_of = {key: lease for lease, key in self._leased.items()}

    def __call__(self, method, body):
        self.calls.append(call := (method, body))
        assert self.calls[-100:] != [call] * 100, "the reader repeats one request without end"
        return {"header": {"raft_term": "2"}, **getattr(self, "_" + method.split("/")[1])(body)}

    def _range(self, body):
        start, end = (
            bisect_left(self._keys, base64.b64decode(body[name])) for name in ("key", "range_end")
        )
        entries = [
            {"key": _encoded(key), "lease": self._lease_of.get(key, 0), "mod_revision": "5"}
            | ({} if body.get("keys_only") else {"value": _encoded(self.values[key])})
            for key in map(bytes.decode, self._keys[start:end][: body["limit"]])
        ]
        return {"kvs": entries, "more": end - start > len(entries)}

    def _timetolive(self, body):
        key = self._leased[int(body["ID"])]
        age = self.ages.get(key.rpartition("/")[2], 1)
        return {"grantedTTL": "40", "TTL": str(40 - age), "keys": [_encoded(key)]}

    def _leases(self, _):
        return {"leases": [{"ID": str(lease)} for lease in self._leased]}
