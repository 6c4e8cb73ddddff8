"""JKS, Java's old format for keystores and truststores: certificates as they are, keys under a cipher of its own.

    magic, version, count, entries, SHA-1 of the password and all before
    entry 1: a private key with its certificates       entry 2: a trusted certificate

The cipher adds SHA-1 digests to the key, each of the password and the digest before, the first of the password and a
salt. It protects little: PKCS#12 or PEM are better, and Java has made PKCS#12 its default since version 9.
"""

from __future__ import annotations

import hashlib
import hmac
from struct import Struct, error
from typing import Final, NamedTuple

from logctl.security.der import elements

MAGIC: Final = b"\xfe\xed\xfe\xed"
_HEADER: Final = Struct(">4sII")
_DIGEST_BYTES: Final = 20
_PEPPER: Final = b"Mighty Aphrodite"


class WrongPassword(ValueError):
    """The store, or a key in it, is protected by another password."""


class KeyEntry(NamedTuple):
    """In DER: a private key, None where no password was given, and its certificates, its own first."""

    key: bytes | None
    chain: tuple[bytes, ...]


class JavaStore(NamedTuple):
    """The entries of a JKS or PKCS#12 store."""

    trusted: tuple[bytes, ...]
    keys: tuple[KeyEntry, ...]

    @property
    def anchors(self) -> tuple[bytes, ...]:
        """The certificates that Java trusts in a truststore: the rest of a key's chain is not among them."""
        return (*self.trusted, *(entry.chain[0] for entry in self.keys if entry.chain))


def read(data: bytes, password: str | None, key_password: str | None = None) -> JavaStore:
    """Without a password nothing vouches for the content, as in Java. Keys are read with `key_password` only. Raises
    WrongPassword, and ValueError for data that is no whole store."""
    if password is not None:
        digest = hashlib.sha1(password.encode("utf-16-be") + _PEPPER + data[:-_DIGEST_BYTES]).digest()
        if not hmac.compare_digest(digest, data[-_DIGEST_BYTES:]):
            raise WrongPassword
    try:
        return _entries(_Reader(data), key_password)
    except error:
        raise ValueError("the file is truncated") from None


def _entries(reader: _Reader, password: str | None) -> JavaStore:
    trusted, keys = [], []
    for _ in range(reader.count):
        tag = reader.number(4)
        reader.take(reader.number(2))  # its name
        reader.take(8)  # its date
        if tag == 1:
            protected = reader.take(reader.number(4))
            certificates = [reader.certificate() for _ in range(reader.number(4))]
            keys.append(KeyEntry(None if password is None else _revealed(protected, password), tuple(certificates)))
        else:
            trusted.append(reader.certificate())
    return JavaStore(tuple(trusted), tuple(keys))


class _Reader:
    def __init__(self, data: bytes) -> None:
        _, self._version, self.count = _HEADER.unpack_from(data)
        self._data = data
        self._at = _HEADER.size

    def take(self, size: int) -> bytes:
        if self._at + size > len(self._data) - _DIGEST_BYTES:
            raise ValueError("the file is truncated")
        self._at += size
        return self._data[self._at - size : self._at]

    def number(self, size: int) -> int:
        return int.from_bytes(self.take(size), "big")

    def certificate(self) -> bytes:
        if self._version > 1:
            self.take(self.number(2))  # its type
        return self.take(self.number(4))


def _revealed(protected: bytes, password: str) -> bytes:
    [(_, whole, _)] = elements(protected)
    _, (_, body, _) = elements(whole)
    secret = password.encode("utf-16-be")
    digest, cipher, check = body[:_DIGEST_BYTES], body[_DIGEST_BYTES:-_DIGEST_BYTES], body[-_DIGEST_BYTES:]
    plain = bytearray()
    for at in range(0, len(cipher), _DIGEST_BYTES):
        digest = hashlib.sha1(secret + digest).digest()
        plain += bytes(a ^ b for a, b in zip(cipher[at : at + _DIGEST_BYTES], digest, strict=False))
    if not hmac.compare_digest(hashlib.sha1(secret + plain).digest(), check):
        raise WrongPassword
    return bytes(plain)
