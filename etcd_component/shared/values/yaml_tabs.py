"""Tabs between the tokens of YAML, as in indented JSON or before a comment."""

from typing import Any


class TabsAsSpaces:
    """A mixin for PyYAML's loaders, which refuse the tabs that YAML, Ansible and etcd allow."""

    def scan_to_next_token(self: Any) -> None:
        """Skip white space and comments. A tab that would indent a block remains an error."""
        super().scan_to_next_token()  # type: ignore[misc]
        while self.peek() == "\t" and (self.flow_level or not self.allow_simple_key):
            self.forward()
            super().scan_to_next_token()  # type: ignore[misc]
