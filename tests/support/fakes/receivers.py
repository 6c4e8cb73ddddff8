"""A webhook and a mail server on loopback, which keep the notifications that they receive."""

from __future__ import annotations

import asyncio
import email
import email.policy
import json
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from aiosmtpd.smtp import SMTP

TOKEN = "s3cretT0ken"
_PATIENT = "cto=170&rto=170"
"""On a busy machine, Apprise's default of 4 s would repeat a message that has arrived."""


class _Hook(BaseHTTPRequestHandler):
    def do_POST(self):
        body, status = json.loads(self.rfile.read(int(self.headers["Content-Length"]))), self.server.status
        self.server.attempts.append(body)
        self.server.may_answer.wait()
        if status == 200:
            self.server.messages.append(body)
        self.send_response(status, self.path)  # some servers quote the URL
        self.end_headers()

    def log_message(self, *arguments):
        pass


@contextmanager
def webhook(port=0):
    """Yield a server with `url`, `attempts` and `messages`. Set `status` to refuse, and clear `may_answer` to hang."""
    with ThreadingHTTPServer(("127.0.0.1", port), _Hook) as server:
        server.messages, server.attempts, server.status, server.may_answer = [], [], 200, threading.Event()
        server.url = f"json://127.0.0.1:{server.server_port}/{TOKEN}?{_PATIENT}"
        server.may_answer.set()
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield server
        finally:
            server.may_answer.set()
            server.shutdown()


class _Mailbox:
    def __init__(self):
        self.messages = []

    async def handle_DATA(self, server, session, envelope):  # noqa: N802 - aiosmtpd's name
        if envelope.rcpt_tos == ["nobody@example.com"]:
            return "550 no such user"
        mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
        self.messages.append({"title": mail["Subject"], "message": mail.get_body().get_content()})
        return "250 OK"


@contextmanager
def mail_server():
    """Yield a mailbox with `url` and `messages`. The recipient nobody@example.com is refused."""
    mailbox, runner, stopped = _Mailbox(), asyncio.Runner(loop_factory=asyncio.new_event_loop), asyncio.Event()
    loop = runner.get_loop()
    server = runner.run(loop.create_server(lambda: SMTP(mailbox, hostname="localhost", loop=loop), "127.0.0.1", 0))
    port = server.sockets[0].getsockname()[1]
    mailbox.url = f"mailto://127.0.0.1:{port}?{_PATIENT}&from=logctl@example.com&to=ops@example.com"
    thread = threading.Thread(target=runner.run, args=(stopped.wait(),), daemon=True)
    thread.start()
    try:
        yield mailbox
    finally:
        loop.call_soon_threadsafe(stopped.set)
        thread.join()
        server.close()
        runner.close()
