"""Runs AWS CLI commands from one preloaded process, which saves seconds of startup time per command.

Usage: python aws-command.py URL, in an environment with awscli. Every command uses URL as its endpoint. The server
prints its port on 127.0.0.1 and runs until stdin closes.

A client sends the argument count and the arguments, each terminated by NUL. It receives one line with the exit code
and the escaped stderr, followed by stdout.
"""

import os
import socket
import sys
import tempfile
import threading

from awscli.clidriver import create_clidriver

# These service models are the slowest to load.
PRELOADED_SERVICES = ["autoscaling", "cloudformation", "ec2", "elbv2", "route53", "ssm", "sts"]


find_address = socket.getaddrinfo


def resolve_loopback_only(host, *rest, **named):
    """Blocks external connections, in case a command ignores the endpoint URL."""
    if host != "127.0.0.1":
        raise OSError(f"a test may connect to 127.0.0.1 only, not {host}")
    return find_address(host, *rest, **named)


def arguments(connection: socket.socket) -> list[str]:
    received = b""
    while True:
        count, *given = received.split(b"\0")
        if given and len(given) > int(count):
            return [argument.decode() for argument in given[:-1]]
        received += connection.recv(65536)


def run(driver, given: list[str]) -> bytes:
    with tempfile.TemporaryFile() as printed, tempfile.TemporaryFile() as stderr_file:
        child = os.fork()
        if child == 0:
            os.dup2(printed.fileno(), 1)
            os.dup2(stderr_file.fileno(), 2)
            try:
                code = driver.main(["--endpoint-url", sys.argv[1], *given])
            except SystemExit as end:
                code = end.code if isinstance(end.code, int) else 1
            sys.stdout.flush()
            sys.stderr.flush()
            os._exit(code or 0)
        code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        printed.seek(0)
        stderr_file.seek(0)
        errors = stderr_file.read().decode().encode("unicode_escape").decode()
        return f"{code} {errors}\n".encode() + printed.read()


def exit_on_eof() -> None:
    sys.stdin.read()
    os._exit(0)


socket.getaddrinfo = resolve_loopback_only
awscli = create_clidriver()
for service in PRELOADED_SERVICES:
    awscli.session.get_service_model(service)
server = socket.create_server(("127.0.0.1", 0))
print(server.getsockname()[1], flush=True)
threading.Thread(target=exit_on_eof, daemon=True).start()
while True:
    caller, _ = server.accept()
    with caller:
        caller.sendall(run(awscli, arguments(caller)))
