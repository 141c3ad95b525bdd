"""The versions of Pulumi that the tests run with. A test compares them with the lock files."""

from typing import Final

ENGINE: Final = "3.274.1"
OLDEST_ENGINE: Final = "3.219.0"
"""The oldest engine that is supported, which a new project requires."""
PACKAGES: Final = {"pulumi": "3.272.0", "pulumi-command": "1.2.1", "pulumi-tls": "5.6.2"}
"""Python packages by name. Each provider's package selects the plugin of its version."""
