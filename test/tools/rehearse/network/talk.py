"""A client for `listen.py`. It sends stdin and prints each received line, or `silent` if it cannot connect.

Usage: talk.py SOURCE ADDRESS PORT
"""

import socket
import sys
import threading

CONNECT_SECONDS_MAX = 2.5

source, address, port = sys.argv[1:]
try:
    connection = socket.create_connection((address, int(port)), CONNECT_SECONDS_MAX, (source, 0) if source else None)
except OSError:
    print("silent", flush=True)
    sys.exit()
connection.settimeout(None)


def send_stdin():
    for line in sys.stdin:
        connection.sendall(line.encode())
    connection.shutdown(socket.SHUT_WR)


threading.Thread(target=send_stdin, daemon=True).start()
for line in connection.makefile():
    print(line.strip(), flush=True)
