# floods.py - requests of very many tiny elements, generated from the descriptor of a message.
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/limits/floods.py

import pathlib
import subprocess
from collections.abc import Iterator

from google.protobuf import descriptor_pb2, descriptor_pool
from google.protobuf.descriptor import Descriptor, FieldDescriptor

UNKNOWN_FIELD = 2000

# A description, and the request
Flood = tuple[str, bytes]


def read_protos() -> descriptor_pool.DescriptorPool:
    folder = pathlib.Path(__file__).parents[2] / "proto"
    names = [file.name for file in folder.glob("*.proto")]
    packed = subprocess.check_output(
        ["protoc", "--include_imports", "-o/dev/stdout", *names], cwd=folder
    )
    pool = descriptor_pool.DescriptorPool()
    for file in descriptor_pb2.FileDescriptorSet.FromString(packed).file:
        pool.Add(file)
    return pool


def is_list(field: FieldDescriptor) -> bool:
    return field.label == field.LABEL_REPEATED


def paths_to_lists(
    message: Descriptor, outer: tuple[Descriptor, ...] = ()
) -> Iterator[list[FieldDescriptor]]:
    """Each way to a repeated field.  Of a message within itself, only the first field is taken."""
    for field in message.fields[:1] if message in outer else message.fields:
        if is_list(field):
            yield [field]
        if field.message_type and message not in outer:
            for rest in paths_to_lists(field.message_type, (*outer, message)):
                yield [field, *rest]


def name_of(path: list[FieldDescriptor]) -> str:
    return ".".join(field.name for field in path)


def varint(number: int) -> bytes:
    if number < 128:
        return bytes([number])
    return bytes([number & 127 | 128]) + varint(number >> 7)


def packed_field(number: int, contents: bytes) -> bytes:
    return varint(number << 3 | 2) + varint(len(contents)) + contents


def repeat(element: bytes, size: int, separator: bytes = b"") -> bytes:
    unit = element + separator
    return unit * (size // len(unit) - 1) + element


def is_number(field: FieldDescriptor) -> bool:
    return field.type not in (field.TYPE_MESSAGE, field.TYPE_STRING, field.TYPE_BYTES)


def packed_floods(message: Descriptor, size: int) -> Iterator[Flood]:
    yield "unknown fields", repeat(packed_field(UNKNOWN_FIELD, b""), size)
    for path in paths_to_lists(message):
        *outer, last = path
        if is_number(last):
            request = packed_field(last.number, bytes(size))
        else:
            request = repeat(packed_field(last.number, b""), size)
        for field in reversed(outer):
            request = packed_field(field.number, request)
        yield name_of(path), request


def json_object(field: FieldDescriptor, contents: bytes) -> bytes:
    form = b'{"%s":[%s]}' if is_list(field) else b'{"%s":%s}'
    return form % (field.name.encode(), contents)


def json_floods(message: Descriptor, size: int) -> Iterator[Flood]:
    yield "an unknown list", b'{"unknown":[%s]}' % repeat(b"[1]", size, b",")
    yield "deep nesting", b'{"unknown":' + b"[" * size
    if message.fields:
        pair = b'"%s":[[]]' % message.fields[0].name.encode()
        yield "a repeated name", b"{%s}" % repeat(pair, size, b",")
    for path in paths_to_lists(message):
        if path[-1].message_type:
            element = b"{}"
        else:
            element = b"0" if is_number(path[-1]) else b'""'
        request = repeat(element, size, b",")
        for field in reversed(path):
            request = json_object(field, request)
        yield name_of(path), request
