"""Atomically creates a Python virtual environment for tests, unless it already exists.

Usage: python3 python_environment.py FOLDER PACKAGE...

Run a package with `FOLDER/bin/python -m`. Its scripts in `bin/` do not start, because they name the temporary folder
in which the environment was created.
"""

import os
import shutil
import subprocess
import sys


def make_environment(folder: str, packages: list[str]) -> str:
    """Returns the environment's interpreter. One concurrent caller creates it while the others wait."""
    import fcntl  # the kernel releases an flock when its holder dies, so locks never go stale
    import venv

    python = os.path.join(folder, "bin", "python")
    os.makedirs(os.path.dirname(folder), exist_ok=True)
    # Open read-only, because root may own the lock file after a run with sudo.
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
        os.rename(making, folder)  # atomic, so a partial environment is never visible
    return python


if __name__ == "__main__":
    make_environment(os.path.abspath(sys.argv[1]), sys.argv[2:])
