"""Runs aiosmtpd on loopback until its input ends:  mail_server.py PORT starttls|implicit|plain

It uses mail.crt and mail.key of the current folder, and appends each message to inbox.jsonl.
With TLS it requires the login medveil:secret. It knows every address but unknown@example.org.
"""

import email
import email.policy
import json
import ssl
import sys

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

port, mode = int(sys.argv[1]), sys.argv[2]


class Inbox:
    async def handle_RCPT(self, server, session, envelope, address, options):
        if mode != "plain" and not session.authenticated:
            return "530 Authentication required"
        if address == "unknown@example.org":
            return f"550 用户不存在: {address}".encode("gbk")
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        message = email.message_from_bytes(envelope.content, policy=email.policy.default)
        entry = {
            "to": envelope.rcpt_tos,
            "id": message["message-id"],
            "subject": message["subject"],
            "body": message.get_content(),
            "tls": server.transport.get_extra_info("ssl_object") is not None,
        }
        with open("inbox.jsonl", "a") as inbox:
            print(json.dumps(entry), file=inbox)
        return "250 已接收".encode("gbk")


def authenticate(server, session, envelope, mechanism, data):
    return AuthResult(success=(data.login, data.password) == (b"medveil", b"secret"), handled=False)


context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
context.load_cert_chain("mail.crt", "mail.key")
controller = Controller(
    Inbox(),
    hostname="127.0.0.1",
    port=port,
    server_hostname="localhost",
    ready_timeout=60,
    tls_context=context if mode == "starttls" else None,
    ssl_context=context if mode == "implicit" else None,
    authenticator=authenticate,
    auth_require_tls=False,
    auth_exclude_mechanism=["PLAIN" if mode == "implicit" else "LOGIN"],
)
controller.start()
print("ready", flush=True)
sys.stdin.read()
controller.stop()
