"""A release of etcd that stays unsupported when a minor version is added."""

from etcd_component.etcd_api import minors
from etcd_component.etcd_api.versions import numbers

_MAJOR, _MINOR = numbers(minors.NEWEST.name)
NEXT_RELEASE = f"{_MAJOR}.{_MINOR + 1}.0"
