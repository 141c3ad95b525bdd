"""Recognises a secret whose text only refers to the real value, such as `${BACKUP_PASSPHRASE}`.

A match is refused, so no pattern here may match a password that a person or a generator would
choose. `checks.misread_values` warns of the doubtful forms.
"""

import re
from typing import Final

_WORD: Final = r"(?i:pass(word|phrase|wd)?|pwd?|secret|key|token|login|etcd|root|backup)"
_NAME: Final = rf"([A-Za-z0-9]+_)*{_WORD}(_[A-Za-z0-9]+)*"
"""The name of a variable that is evidently for a secret, such as `DCS_ROOT_PASSWORD`."""

_WHOLE: Final = re.compile(
    "|".join(
        (
            # Shells, envsubst, Pulumi ESC and pipelines.
            r"\$\{[A-Za-z_][\w .:/=?-]*\}|\$\([A-Za-z_][\w./-]*( .*)?\)",
            rf"\$(env:)?{_NAME}|%{_NAME}%|__{_NAME}__",
            # Templates.
            r"\$?\{\{ *\.?[A-Za-z_][\w.-]* *([(|\[].*)?\}\}|#\{[A-Za-z_]\w*\}#?|<%=.*%>",
            rf"<([A-Za-z]+[ _-])*{_WORD}([ _-][A-Za-z]+)*>",
            # Secret stores, and their ciphertext.
            r"((op|file|ref\+\w+)://|vault:\w+/|secretref:|arn:aws:secretsmanager:).*",
            r"(\$ANSIBLE_VAULT;|ENC\[).*|v1:[\w+/=]{16}:[\w+/=]{22,}",
            # What a program makes of a missing or hidden value.
            r"\[secret\]|None|null|undefined|\[object Object\]",
            r"Calling (__str__|\[toString\]) on an .*",
        )
    ),
    re.DOTALL,
)
_PART: Final = re.compile(
    rf"\$\{{([A-Z][A-Z0-9_]{{2,}}|{_NAME})(:?[-=?][\w ]*)?\}}|\{{\{{-? +\.?[A-Za-z_].* -?\}}\}}"
)
"""The forms that are unmistakable even within a longer text."""


def is_unfilled(secret: str) -> bool:
    """Return whether a secret is, or contains, a reference that nothing has filled in."""
    return bool(_WHOLE.fullmatch(secret.strip()) or _PART.search(secret))
