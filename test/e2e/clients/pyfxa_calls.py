"""Makes PyFxA's calls, and prints the reset code and the status of each unsupported call as JSON.

Usage: python pyfxa_calls.py URL MAIL_URL EMAIL PASSWORD NEW_PASSWORD
"""

import base64
import json
import sys
import time
from urllib.parse import quote

import requests
from cryptography.hazmat.primitives.hashes import SHA1
from cryptography.hazmat.primitives.twofactor.totp import TOTP
from fxa import core, oauth, profile
from fxa.errors import ClientError

url, mail_url, email, password, new_password = sys.argv[1:]
# A client without an explicit URL would call Mozilla's servers.
client = core.Client(url)
client_v2 = core.Client(url, key_stretch_version=2)
grants = oauth.Client("5882386c6d801776", server_url=url)
profiles = profile.Client(f"{url}/profile")


def mailed(header, index=0):
    for _ in range(600):
        mails = requests.get(f"{mail_url}/mail/{quote(email.split('@')[0])}?wait=0", timeout=30).json()
        values = [mail["headers"][header] for mail in mails if header in mail["headers"]]
        if len(values) > index:
            return values[index]
        time.sleep(0.1)
    raise TimeoutError(f"no email has the header {header}")


def error_of(call):
    try:
        call()
    except ClientError as error:
        return error
    raise AssertionError("expected an error response")


session = client.create_account(email, password, keys=True)
session.resend_email_code()
session.verify_email_code(mailed("x-verify-code"))
assert session.get_email_status()["verified"]
old_keys = session.fetch_keys()

reset = client.send_reset_code(email, service="sync")
reset.resend_code()
otp = mailed("x-password-forgot-otp")
assert error_of(lambda: reset.verify_code("12345678")).errno == 105
client.reset_account(email, reset.verify_code(otp), new_password)
assert (reset.uid, reset.email_to_hash_with) == (session.uid, email)
assert error_of(session.check_session_status).errno == 110
assert error_of(lambda: client.login(email, password)).errno == 103
session = client.login(email, new_password, keys=True)
keys = session.fetch_keys()
assert keys[0] == old_keys[0] and keys[1] != old_keys[1]

token = grants.authorize_token(session, "profile")
assert profiles.get_email(token) == email
assert profiles.get_uid(token) == session.uid
assert profiles.get_profile(token)["uid"] == session.uid
assert grants.verify_token(token, "profile")["user"] == session.uid
uid_only = grants.authorize_token(session, "profile:uid")
assert profiles.get_uid(uid_only) == session.uid
assert error_of(lambda: profiles.get_email(uid_only)).errno == 163
assert error_of(lambda: profiles.get_uid(grants.authorize_token(session, "profile:email"))).errno == 163
grants.destroy_token(token)
assert profiles.get_uid(token) == session.uid, "an access token is not stored, so it ends only with its session"

stretched = core.StretchedPassword(2, email, password=new_password)
change_token = session.start_password_change(stretched.v1)["passwordChangeToken"]
unsupported = {
    "send_unblock_code": lambda: client.send_unblock_code(email),
    "reject_unblock_code": lambda: client.reject_unblock_code(session.uid, "ABCD1234"),
    "mfa_request_otp": lambda: session.mfa_request_otp("2fa"),
    "mfa_verify_otp": lambda: session.mfa_verify_otp("123456", "2fa"),
    "totp_create": lambda: session.totp_create(token),
    "totp_setup_verify": lambda: session.totp_setup_verify(token, "123456"),
    "totp_setup_complete": lambda: session.totp_setup_complete(token),
    "totp_delete": lambda: session.totp_delete(token),
    "get_client_metadata": grants.get_client_metadata,
    "get_avatar_url": lambda: profiles.get_avatar_url(token),
    "authorize_code": lambda: grants.authorize_code(session, "profile"),
    "create_account": lambda: client_v2.create_account(f"v2.{email}", password),
    "finish_password_change_v2": lambda: client.finish_password_change_v2(change_token, stretched, keys[1], session.token),
}
statuses = {name: error_of(call).code for name, call in unsupported.items()}
statuses["get_redirect_url"] = requests.get(grants.get_redirect_url(), allow_redirects=False, timeout=30).status_code

# Version 0.9 has no call for the routes that set up and remove a second factor here.
secret = client.apiclient.post("/totp/create", {}, auth=session._auth)["secret"]
assert session.totp_verify(TOTP(base64.b32decode(secret), 6, SHA1(), 30).generate(time.time()).decode())
assert session.totp_exists()
reset_token = client.send_reset_code(email).verify_code(mailed("x-password-forgot-otp", 2))
assert error_of(lambda: client.reset_account(email, reset_token, password)).errno == 138
assert error_of(lambda: client.destroy_account(email, new_password)).errno == 138
client.apiclient.post("/totp/destroy", {}, auth=session._auth)

assert client.get_key_stretch_version(email)[0] == 1
assert len(client.get_random_bytes()) == 32
assert not session.totp_exists()
session.change_password(new_password, password)
session.destroy_session()
client.destroy_account(email, password)
assert not client.get_account_status(session.uid)["exists"]
print(json.dumps({"otp": otp, "unsupported": statuses}))
