"""A TCP echo server for many network namespaces. It first sends each client its source address.

The argument is JSON: {"ring-1": [7000, 9042], ...}. An empty name means the current namespace. The server prints
`ready`, and exits when stdin closes.
"""

import asyncio
import ctypes
import json
import os
import socket
import sys

CLONE_NEWNET = 0x40000000
libc = ctypes.CDLL(None, use_errno=True)


def enter(path):
    descriptor = os.open(path, os.O_RDONLY)
    if libc.setns(descriptor, CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), f"cannot enter {path}")
    os.close(descriptor)


async def echo(reader, writer):
    try:
        writer.write(writer.get_extra_info("peername")[0].encode() + b"\n")
        while line := await reader.readline():
            writer.write(line)
        writer.close()
    except ConnectionError:
        pass


async def main():
    for namespace, ports in sorted(json.loads(sys.argv[1]).items()):
        if namespace:
            enter(f"/run/netns/{namespace}")
        for port in ports:
            listener = socket.create_server(("0.0.0.0", port), backlog=1000)
            await asyncio.start_server(echo, sock=listener)
    print("ready", flush=True)
    await asyncio.to_thread(sys.stdin.read)
    os._exit(0)


asyncio.run(main())
