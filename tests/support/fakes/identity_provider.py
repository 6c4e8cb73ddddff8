"""An OAuth identity provider on loopback. The client id chooses the token: a user's name, or one of `FAULTS`."""

import json
import ssl
import time
from base64 import b64decode
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

from joserfc import jwt
from joserfc.jwk import RSAKey

ISSUER, AUDIENCE, CLIENT_SECRET = "https://issuer.example", "kafka", "client-s3cret"
FAULTS = {"expired": {"iat": 900_000_000, "exp": 1_000_000_000}, "stranger": {"aud": "another service"}}


class _Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self._answer(*self.server.answer(self.path, self.headers))

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.do_GET()

    def _answer(self, status, document):
        body = json.dumps(document).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Location", "/token")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class IdentityProvider(ThreadingHTTPServer):
    def __init__(self, certificate=None):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self.server_port}"
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        self.requests = []
        self.is_down = False
        self.rotate()

    def rotate(self):
        self.key = RSAKey.generate_key(2048, auto_kid=True)

    def token(self, user, **claims):
        now_s = int(time.time())
        usual = {"sub": user, "iss": ISSUER, "aud": AUDIENCE, "iat": now_s, "exp": now_s + 3600, "scope": "kafka"}
        return jwt.encode({"alg": "RS256", "kid": self.key.kid}, usual | FAULTS.get(user, {}) | claims, self.key)

    def answer(self, path, headers):
        self.requests.append(path)
        if self.is_down or path == "/moved":
            return 503 if self.is_down else 302, {}
        if path == "/keys":
            return 200, {"keys": [self.key.as_dict(private=False)]}
        client, _, secret = b64decode(headers.get("Authorization", "").removeprefix("Basic ")).decode().partition(":")
        if secret != CLIENT_SECRET:
            return 401, {"error": "text of the body"}
        return 200, {"access_token": self.token(client), "token_type": "Bearer"}


@contextmanager
def identity_provider(certificate=None):
    """`certificate`: a PEM file with a certificate and its key, for HTTPS."""
    with IdentityProvider(certificate) as provider:
        Thread(target=provider.serve_forever, args=(0.02,)).start()
        try:
            yield provider
        finally:
            provider.shutdown()
