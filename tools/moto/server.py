"""Starts the moto server from a dedicated virtual environment, which is created on first use.

Usage: python3 server.py FOLDER VERSION. See `serve.py` for the protocol.
"""

import os
import sys

from python_environment import make_environment

# Only the dependencies of the services that we use, which are a third of `moto[server]`.
NEEDED = ["flask", "flask-cors", "openapi-spec-validator", "PyYAML"]

interpreter = make_environment(os.path.abspath(sys.argv[1]), [f"moto=={sys.argv[2]}", *NEEDED])
os.execv(interpreter, [interpreter, os.path.join(os.path.dirname(os.path.abspath(__file__)), "serve.py")])
