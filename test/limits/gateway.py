# gateway.py - floods each method of etcd's API, by each protocol, and measures the gateway's memory.
#
#   gateway.py ENDPOINT PID
#
# Copyright (c) 2026, pg_quorum developers
#
# IDENTIFICATION
#   test/limits/gateway.py

import functools
import http.client
import pathlib
import socket
import struct
import sys

import floods
import grpc
import peak

sys.path.append(str(pathlib.Path(__file__).parents[1] / "etcd"))
import wire  # noqa: E402

# Below max_request_bytes, so that the elements are what is too much
SIZE = peak.MB
TIMEOUT = 120

ENDPOINT = sys.argv[1]
CHANNEL = grpc.insecure_channel(ENDPOINT, [("grpc.enable_http_proxy", 0)])


def by_grpc(
    method: wire.Method, request: bytes, compression: grpc.Compression | None = None
) -> str:
    call = CHANNEL.unary_stream(method.path)(request, timeout=TIMEOUT, compression=compression)
    try:
        next(call)
    except grpc.RpcError as error:
        return error.details()
    call.cancel()
    return "accepted"


def by_http(method: wire.Method, request: bytes) -> str:
    connection = http.client.HTTPConnection(ENDPOINT, timeout=TIMEOUT)
    connection.request("POST", f"/v3/{method.json_path}", request)
    answer = connection.getresponse().readline()
    connection.close()
    return answer.decode()


def by_websocket(method: wire.Method, request: bytes) -> str:
    host, port = ENDPOINT.split(":")
    handshake = (
        f"GET /v3/{method.json_path} HTTP/1.1\r\nHost: {ENDPOINT}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
        "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"
    )
    with (
        socket.create_connection((host, int(port)), TIMEOUT) as connection,
        connection.makefile("rb") as answer,
    ):
        connection.sendall(handshake.encode())
        while answer.readline().strip():
            pass
        # one frame of text, with a mask of zeros
        connection.sendall(struct.pack("!BBQI", 0x81, 0xFF, len(request), 0) + request)
        length = answer.read(2)[1]
        if length == 126:
            length = int.from_bytes(answer.read(2), "big")
        return answer.read(length).decode(errors="replace")


by_gzip = functools.partial(by_grpc, compression=grpc.Compression.Gzip)

PROTOCOLS = [
    ("gRPC", by_grpc, floods.packed_floods),
    ("gzip", by_gzip, floods.packed_floods),
    ("JSON", by_http, floods.json_floods),
    ("WebSocket", by_websocket, floods.json_floods),
]


def is_right(flood: str, answer: str) -> bool:
    if flood == "deep nesting":
        return "nested too deeply" in answer
    # A packed list of numbers is a single field.
    return "too many operations" in answer or (flood, answer) == (
        "create_request.filters",
        "accepted",
    )


def main() -> None:
    memory = peak.Peak(int(sys.argv[2]))
    for protocol, send, floods_of in PROTOCOLS:
        wrong = []
        for name, method in wire.METHODS.items():
            if floods_of is floods.json_floods and method.json_path is None:
                continue
            for flood, request in floods_of(method.request.DESCRIPTOR, SIZE):
                answer = send(method, request)
                if not is_right(flood, answer):
                    wrong.append((name, flood, answer))
        peak.check(not wrong, f"{protocol} refuses the floods {wrong or ''}")
        peak.check_memory(memory.growth(), peak.allowance(SIZE), protocol)

    answer = by_gzip(wire.METHODS["KV/Put"], floods.packed_field(2, bytes(64 * peak.MB)))
    peak.check("after decompression larger than max" in answer, f"64 MB of zeros in gzip: {answer}")
    peak.check_memory(memory.growth(), peak.allowance(SIZE), "64 MB of zeros in gzip")
    peak.finish()


main()
