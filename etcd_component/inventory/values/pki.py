"""Readers of certificates, keys and CAs."""

import re
from typing import Any, Final

from etcd_component.advice.text import Text, either
from etcd_component.inventory.values import (
    Reader,
    as_integer,
    as_list,
    format_value,
    generation,
    is_spelling_of,
    items,
    refuse_leading_zero,
    require_fit_on_command_line,
)
from etcd_component.model import EXTERNAL, Authority
from etcd_component.model.errors import InvalidValue
from etcd_component.text.input_text import repair_pasted_file

MAX_AUTHORITY: Final = 999_999


def age_recipients(value: Any) -> tuple[str, ...]:
    """Read a list of age's public keys."""
    if not (value := as_list(value)):
        raise InvalidValue("it is not a list of keys", "write [age1...]")
    if not all(re.fullmatch(r"age1[0-9a-z]{58}", str(recipient)) for recipient in value):
        # The entry may be the private key, so the message does not repeat it.
        problem = "an entry is not a public key of age"
        raise InvalidValue(problem, "`age-keygen -y KEYFILE` prints it; it begins with age1")
    return tuple(map(str, value))


def generations(value: Any) -> tuple[int, ...]:
    """Read a list of generations, sorted and without duplicates."""
    numbers = items(value, "write a list of generations, such as [1]")
    return tuple(sorted({generation(number) for number in numbers}))


def serials(value: Any) -> tuple[str, ...]:
    """Read certificates' serial numbers as lower-case hex, sorted and without duplicates."""
    fix = 'write serial numbers in quotes, as printed by `openssl x509 -serial`: ["0A1B2C"]'
    numbers = set()
    for serial in items(value, fix):
        pasted = serial.strip().lower() if isinstance(serial, str) else ""
        digits = re.sub(r"^(serial=|0x)|:", "", pasted).lstrip("0")
        if not re.fullmatch(r"[0-9a-f]{1,40}", digits):
            raise InvalidValue(f"{format_value(serial)} is not a serial number in hex", fix)
        numbers.add(digits)
    return require_fit_on_command_line(
        "--revoked", sorted(numbers), "delete those that have expired, or rotate the CA"
    )


def pem(kind: str) -> Reader:
    """Return a reader of PEM blocks of one kind: `CERTIFICATE` or `PRIVATE KEY`.

    Its messages never contain the blocks. It drops other parts of a file, such as `EC PARAMETERS`
    and text before a certificate.
    """
    fix = f"use PEM text that begins with -----BEGIN {kind}-----"

    def read(value: Any) -> str:
        if not isinstance(value, str) or not value.strip():
            raise InvalidValue("it is not PEM text", fix)
        value = repair_pasted_file(value)
        if "ENCRYPTED" in value:
            raise InvalidValue("the key is encrypted", "decrypt it, and set it as a secret")
        lines = "\n".join(line.strip() for line in value.splitlines())
        block = rf"-----BEGIN ([A-Z ]*{kind})-----\n[^-]+\n-----END \1-----"
        if blocks := [match[0] for match in re.finditer(block, lines)]:
            return "".join(f"{block}\n" for block in blocks)
        if re.search(rf"{kind}-----[^\n]", lines):
            fix_ = either(
                Text("in YAML write it below `|`, or set it with {pulumi:config set KEY < FILE}"),
                "pass the whole text of the file",
            )
            raise InvalidValue("it has lost its line breaks", fix_)
        if re.fullmatch(r"[\w./~-]+\.(pem|crt|cer|key)", lines.strip()):
            fix_ = either(
                Text("set the file's content: {pulumi:config set --secret KEY < FILE}"),
                "pass the file's content",
            )
            raise InvalidValue("it is the name of a file, not PEM text", fix_)
        if f"{kind}-----" in lines:
            raise InvalidValue(f"the {kind.lower()} is incomplete", "copy it again, with all lines")
        raise InvalidValue(f"it is not a {kind.lower()} in PEM form", fix)

    return read


def authority(value: Any) -> Authority:
    """Read a CA: its number from 1, or `external` for the CA in `etcd_ca_cert`."""
    if is_spelling_of(value, EXTERNAL):
        return EXTERNAL
    number = as_integer(value)
    if number is None or not 1 <= number <= MAX_AUTHORITY:
        refuse_leading_zero(value)
        raise InvalidValue(
            f"{format_value(value)} is neither a number from 1 to {MAX_AUTHORITY} nor {EXTERNAL}",
            Text(
                "use 1, 2 and so on for CAs that this program creates, and external for the one in"
                " {etcd_ca_cert}"
            ),
        )
    return number


def authorities(value: Any) -> tuple[Authority, ...]:
    """Read a list of unique CAs: the external CA first, then sorted by number."""
    fix = "write a list, such as [1], or [1, 2] while 2 replaces 1"
    authorities_ = [authority(item) for item in items(value, fix)]
    if not authorities_:
        raise InvalidValue("it is empty, so no certificate would be trusted", fix)
    if len(set(authorities_)) < len(authorities_):
        raise InvalidValue(f"{format_value(value)} has a duplicate CA", "write each CA once")
    return tuple(sorted(authorities_, key=lambda item: (item != EXTERNAL, item)))
