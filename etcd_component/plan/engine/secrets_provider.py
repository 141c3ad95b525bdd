"""The comparison of the stack file's secrets provider with that of the state.

An update encrypts the state with the stack file's provider, and Pulumi shows no change for that.
Pulumi does so even if the program fails before its first resource. So a program's refusal protects
the state only in the preview, and `etcd-cluster` compares the two before it starts Pulumi.
"""

from etcd_component.advice.codes import Coded
from etcd_component.advice.message import Message
from etcd_component.advice.remedy import Action, by_hand
from etcd_component.advice.text import Text
from etcd_component.state.records.secrets_provider import SecretsProvider


def compare(
    stack: str,
    recorded: SecretsProvider | None,
    declared: SecretsProvider | None,
    *,
    has_begun: bool = False,
) -> Message | None:
    """Return a refusal if an update would replace the state's key service by a passphrase.

    `has_begun` says that Pulumi already runs the update. A different key of a key service only
    causes a warning, because after the import of an earlier state the stack file's key is the newer
    one.
    """
    if not (recorded and declared):
        return None
    if declared.is_passphrase:
        return None if recorded.is_passphrase else _passphrase_returns(stack, has_begun=has_begun)
    if declared.encrypted_key == recorded.encrypted_key:
        return None
    text = Coded(
        "other-encryption-key",
        "the stack file has another encryption key than the state, and an update encrypts the state"
        " with the file's key",
    )
    fix = "unless you have imported an earlier state, pull the current stack file first"
    return Message.warning("", text, by_hand(Action.DECIDE, fix))


def _passphrase_returns(stack: str, *, has_begun: bool) -> Message:
    if has_begun:
        text = Coded(
            "passphrase-returned",
            "its state was encrypted by a key service, but your stack file has a passphrase. Pulumi"
            " saves the state with that passphrase even if this update fails, so all who know it"
            " can read the secrets in this copy",
        )
        pull = Text("pull the current stack file, and run {pulumi:up}")
    else:
        text = Coded(
            "passphrase-returns",
            "its state is encrypted by a key service, but an update with your stack file would"
            " encrypt it with a passphrase",
        )
        pull = Text("pull the current stack file")
    fix = Text(
        "{pull}. If there is none, or to change the provider on purpose, run"
        " {pulumi:stack change-secrets-provider PROVIDER --stack {stack}}",
        pull=pull,
        stack=stack,
    )
    return Message.refusal(f"stack {stack}", text, by_hand(Action.DECIDE, fix))
