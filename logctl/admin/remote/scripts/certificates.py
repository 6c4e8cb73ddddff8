"""Prints the fingerprints of the keystore's certificate and of the certificate that each listener presents as JSON."""

import hashlib
import json
import re
import socket
import ssl
import sys


def fingerprint(der: bytes) -> str:
    return hashlib.sha256(der).hexdigest()[:16]


def stored_fingerprint(keystore: str) -> str:
    try:
        with open(keystore, errors="replace", encoding="utf-8") as file:
            pem = re.search(r"(?s)-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----", file.read())
        return fingerprint(ssl.PEM_cert_to_DER_cert(pem[0])) if pem else ""
    except (FileNotFoundError, ValueError):
        return ""


def presented_fingerprint(context: ssl.SSLContext, host: str, port: int) -> "str | None":
    try:
        with socket.create_connection((host, port), 5) as plain, context.wrap_socket(plain) as connection:
            der = connection.getpeercert(True)
    except (OSError, UnicodeError):  # UnicodeError: a malformed host name
        return None
    return fingerprint(der) if der else None


def main(keystore: str, listeners_json: str) -> None:
    stored = stored_fingerprint(keystore)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    # The certificate is compared, and nothing is sent.
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if stored:
        context.load_cert_chain(keystore)
    presented = {name: presented_fingerprint(context, host, port) for name, host, port in json.loads(listeners_json)}
    print(json.dumps({"file": stored, "presented": presented}))


if __name__ == "__main__":
    main(*sys.argv[1:])
