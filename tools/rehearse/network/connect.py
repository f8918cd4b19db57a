"""Opens TCP connections from many network namespaces concurrently and reports each outcome.

The input is JSON: {"seconds": 2, "to": [["webhead-1", "10.40.8.4", "10.40.40.20", 9042], ...]}. Each entry has a
namespace under /run/netns (empty for the current one), a source address, a destination address and a port.

The output lists the outcomes in the same order: `open`, `refused` (reachable, but no listener) or `silent`
(dropped).
"""

import ctypes
import errno
import json
import os
import resource
import select
import socket
import sys
import time

CLONE_NEWNET = 0x40000000
OWN = os.open("/proc/self/ns/net", os.O_RDONLY)
libc = ctypes.CDLL(None, use_errno=True)


def enter(namespace):
    """Switches the network namespace. Existing sockets stay in the namespace where they were created."""
    descriptor = os.open(f"/run/netns/{namespace}", os.O_RDONLY) if namespace else os.dup(OWN)
    if libc.setns(descriptor, CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), f"cannot enter {namespace}")
    os.close(descriptor)


def connect_all(targets, seconds):
    """Expects the targets to be grouped by namespace."""
    poll, waiting, outcomes, entered = select.epoll(), {}, ["silent"] * len(targets), None
    for index, (namespace, source, address, port) in enumerate(targets):
        if namespace != entered:
            enter(namespace)
            entered = namespace
        connection = socket.socket()
        connection.setblocking(False)
        connection.bind((source, 0))
        connection.connect_ex((address, port))
        waiting[connection.fileno()] = (index, connection)
        poll.register(connection, select.EPOLLOUT)
    end = time.monotonic() + seconds
    while waiting and time.monotonic() < end:
        for descriptor, _ in poll.poll(max(0.0, end - time.monotonic())):
            index, connection = waiting.pop(descriptor)
            error = connection.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
            outcomes[index] = {0: "open", errno.ECONNREFUSED: "refused"}.get(error, "silent")
            connection.close()
    for _, connection in waiting.values():
        connection.close()
    return outcomes


def main():
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    at_once = min(files_max - 100, 5000)
    request = json.load(sys.stdin)
    targets, results = request["to"], []
    for first in range(0, len(targets), at_once):
        results += connect_all(targets[first : first + at_once], request["seconds"])
    json.dump(results, sys.stdout)


main()
