"""The provider that encrypts the secrets of a stack, as its state or its stack file names it."""

from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True)
class SecretsProvider:
    """A passphrase, or else a key service such as AWS KMS or Pulumi Cloud."""

    is_passphrase: bool
    encrypted_key: str = field(default="", repr=False)
    """The stack's key, as the key service has encrypted it. Pulumi Cloud has none."""
