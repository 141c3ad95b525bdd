"""The part of protobuf's wire format that etcd's WAL and `.snap` files use."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Iterator

_VARINT, _BYTES = 0, 2
_MORE = 0x80
_MAX_BITS = 64


def leading_fields(message: bytes) -> dict[int, Any]:
    """Return the numbers and byte strings by field number, as far as a message can be read.

    The message may be cut off or damaged; its last field is then incomplete.
    """
    return dict(iter_fields(message))


def iter_fields(message: bytes) -> Iterator[tuple[int, Any]]:
    """Yield each readable field's number and value in order, including repeated fields."""
    at = 0
    while at < len(message):
        tag, at = decode_varint(message, at)
        value, at = decode_varint(message, at)
        if tag & 7 == _VARINT:
            yield tag >> 3, value
        elif tag & 7 == _BYTES:
            yield tag >> 3, message[at : at + value]
            at += value
        else:
            break


def decode(message: bytes) -> dict[int, Any]:
    """Decode all fields. Raises ValueError unless `encode` would give the same message back."""
    fields = leading_fields(message)
    if encode(fields) != message:
        raise ValueError("a record is incomplete, or has fields of an unknown kind")
    return fields


def encode(fields: dict[int, Any]) -> bytes:
    """Encode numbers and byte strings, given by field number, as a message."""
    return b"".join(
        encode_varint(field * 8 + _BYTES) + encode_varint(len(value)) + value
        if isinstance(value, bytes)
        else encode_varint(field * 8 + _VARINT) + encode_varint(value)
        for field, value in fields.items()
    )


def decode_varint(content: bytes, at: int) -> tuple[int, int]:
    """Return the varint at an offset, and the offset after it. At most ten bytes are read."""
    value = shift = 0
    while at < len(content) and shift < _MAX_BITS:
        byte = content[at]
        at += 1
        value |= (byte & 0x7F) << shift
        shift += 7
        if byte < _MORE:
            break
    return value, at


def encode_varint(number: int) -> bytes:
    """Encode a number with seven bits in each byte, the lowest first."""
    rest, low = divmod(number, _MORE)
    return bytes([low | _MORE]) + encode_varint(rest) if rest else bytes([low])
