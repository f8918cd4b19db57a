"""Makes virtual environments of Python for tests, each once, and whole or not at all.

Usage: python3 python_environment.py FOLDER PACKAGE...
"""

import os
import shutil
import subprocess
import sys


def make_environment(folder: str, packages: list[str]) -> str:
    """Returns the environment's own python. Of any number of callers one makes it and the others wait for it."""
    import fcntl  # the kernel lets the lock go when its holder dies, so that none is ever left behind
    import venv

    python = os.path.join(folder, "bin", "python")
    os.makedirs(os.path.dirname(folder), exist_ok=True)
    # Only read: the lock may be root's, after a command that was run with sudo.
    with open(os.open(f"{folder}.lock", os.O_RDONLY | os.O_CREAT, 0o644)) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if os.path.exists(python):
            return python
        sys.stderr.write(f"{os.path.basename(folder)}: making {folder}, once, in half a minute\n")
        making = f"{folder}.making"
        for leftover in (making, folder):
            shutil.rmtree(leftover, ignore_errors=True)
        venv.create(making, with_pip=True)
        pip = [os.path.join(making, "bin", "python"), "-m", "pip", "--disable-pip-version-check", "--no-input"]
        install = ["install", "--quiet", "--no-compile", *packages]
        subprocess.run(pip + install, check=True, stdin=subprocess.DEVNULL, stdout=sys.stderr)
        os.rename(making, folder)  # the environment is there whole or not at all
    return python


if __name__ == "__main__":
    make_environment(os.path.abspath(sys.argv[1]), sys.argv[2:])
