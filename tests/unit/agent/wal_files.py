"""Builds the bytes of etcd's write-ahead log."""

from __future__ import annotations

import struct

MEMBER, CLUSTER = 0x8E9E05C52164694D, 0xCDF818194E3A8C32


def varint(value: int) -> bytes:
    result = b""
    while value >= 0x80:
        result += bytes([value & 0x7F | 0x80])
        value >>= 7
    return result + bytes([value])


def record(record_type: int, data: bytes, *, checksum: int = 77) -> bytes:
    fields = b"\x08" + varint(record_type) + b"\x10" + varint(checksum)
    return fields + (b"\x1a" + varint(len(data)) + data if data else b"")


def frame(body: bytes) -> bytes:
    padding = -len(body) % 8
    length = len(body) | ((0x80 | padding) << 56 if padding else 0)
    return struct.pack("<Q", length) + body + bytes(padding)


def metadata(member: int = MEMBER, cluster: int = CLUSTER) -> bytes:
    return frame(record(4, b"")) + frame(
        record(1, b"\x08" + varint(member) + b"\x10" + varint(cluster))
    )


def entry(index: int, data: bytes = b"x" * 100) -> bytes:
    body = b"\x08\x00\x10" + varint(3) + b"\x18" + varint(index)
    return frame(record(2, body + b"\x22" + varint(len(data)) + data))


STATE = frame(record(3, b"\x08\x05\x10\x01\x18\x09"))
