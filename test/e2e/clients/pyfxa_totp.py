"""Sets up, uses and removes two-step authentication with PyFxA 0.8, and prints the secret.

Usage: python pyfxa_totp.py URL EMAIL PASSWORD
"""

import base64
import sys
import time

from cryptography.hazmat.primitives.hashes import SHA1
from cryptography.hazmat.primitives.twofactor.totp import TOTP
from fxa.core import Client

url, email, password = sys.argv[1:]
client = Client(url)
first = client.login(email, password, keys=True)
keys = first.fetch_keys()
assert not first.totp_exists()
secret = first.totp_create()["secret"]
app = TOTP(base64.b32decode(secret), 6, SHA1(), 30)
used = app.generate(time.time()).decode()
assert first.totp_verify(used)
assert first.totp_exists()

second = client.login(email, password, keys=True)
assert not second.verified
assert not second.totp_verify(used)
assert second.totp_verify(app.generate(time.time() + 30).decode())
assert second.fetch_keys() == keys
second.totp_delete()
assert not second.totp_exists()
print(secret)
