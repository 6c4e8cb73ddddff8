"""The entries of a PKCS#12 store (RFC 7292), as Java sees them.

`cryptography` checks and decrypts the store, but returns only its first key, and all certificates in one list. Further
keys are taken from the store's key bags, and each chain is put together by issuer. Java marks a trusted entry with an
attribute, which `cryptography` does not return either. It is read here where the store is encrypted as Java 11 and
OpenSSL 3 do it (PBES2). In older stores a certificate is trusted if it has an alias and no chain uses that copy of it.
"""

from __future__ import annotations

import warnings
from collections.abc import Iterator
from contextlib import suppress
from hashlib import pbkdf2_hmac
from typing import TYPE_CHECKING, Final

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    load_der_private_key,
    pkcs12,
)

from logctl.security.der import elements
from logctl.security.jks import JavaStore, KeyEntry

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric.types import PrivateKeyTypes

_DATA: Final = bytes.fromhex("2a864886f70d010701")
_HMAC_SHA256: Final = bytes.fromhex("2a864886f70d0209")
_AES_256_CBC: Final = bytes.fromhex("60864801650304012a")
_TRUSTED_KEY_USAGE: Final = bytes.fromhex("6086480186f966adca7b0101")
_SHROUDED_KEY_BAG: Final = bytes.fromhex("2a864886f70d010c0a0102")


def read(data: bytes, password: str | None) -> JavaStore:
    """Raises ValueError for another format or password."""
    secret = None if password is None else password.encode()
    store = pkcs12.load_pkcs12(data, secret)
    unused = [*([store.cert] if store.cert else []), *store.additional_certs]
    keys = [store.key] if store.key else []
    bags: list[bytes | None] = [None]
    with suppress(ValueError, IndexError, TypeError):  # a store in BER: its first key serves
        bags = list(_bags(data, secret or b""))
        shrouded = [_at(bag, 1) for bag in bags if bag and _at(bag, 0) == _SHROUDED_KEY_BAG]
        keys += [load_der_private_key(key, secret) for key in shrouded[1:]]
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", "Attribute's length")  # keytool's default country is "Unknown"
        entries = tuple(_take_entry(key, unused) for key in keys)
    if entries and None not in bags:
        trusted = [_at(bag, 1, 0, 1, 0) for bag in bags if bag and _is_trusted(bag)]
    else:
        trusted = [bag.certificate.public_bytes(Encoding.DER) for bag in unused if bag.friendly_name or not entries]
    return JavaStore(tuple(trusted), entries)


def _is_trusted(bag: bytes) -> bool:
    attributes = b"".join(content for _, content, _ in list(elements(bag))[2:])
    return any(_at(attribute, 0) == _TRUSTED_KEY_USAGE for _, attribute, _ in elements(attributes))


def _take_entry(key: PrivateKeyTypes, unused: list[pkcs12.PKCS12Certificate]) -> KeyEntry:
    """The key with its chain, which is removed from `unused`."""
    chain = []
    candidates = [bag for bag in unused if bag.certificate.public_key() == key.public_key()]
    while candidates:
        bag = candidates[0]
        certificate = bag.certificate
        chain.append(certificate.public_bytes(Encoding.DER))
        unused.remove(bag)
        if certificate.issuer == certificate.subject:
            break
        candidates = [bag for bag in unused if bag.certificate.subject == certificate.issuer]
    return KeyEntry(key.private_bytes(Encoding.DER, PrivateFormat.PKCS8, NoEncryption()), tuple(chain))


def _bags(data: bytes, password: bytes) -> Iterator[bytes | None]:
    """Each SafeBag of the store; None for a part under an older cipher."""
    for _, part, _ in elements(_at(data, 0, 1, 1, 0, 0)):
        content = _at(part, 1, 0) if _at(part, 0) == _DATA else _decrypted(_at(part, 1, 0, 1), password)
        yield from [None] if content is None else (bag for _, bag, _ in elements(_at(content, 0)))


def _decrypted(encrypted_content_info: bytes, password: bytes) -> bytes | None:
    algorithm = _at(encrypted_content_info, 1)
    if _HMAC_SHA256 not in algorithm or _AES_256_CBC not in algorithm:
        return None
    derivation, iv = _at(algorithm, 1, 0, 1), _at(algorithm, 1, 1, 1)
    key = pbkdf2_hmac("sha256", password, _at(derivation, 0), int.from_bytes(_at(derivation, 1)))
    padded = Cipher(algorithms.AES(key), modes.CBC(iv)).decryptor().update(_at(encrypted_content_info, 2))
    return padded[: -padded[-1]]


def _at(data: bytes, *path: int) -> bytes:
    """The content of a nested element, by its index at each level."""
    for index in path:
        data = list(elements(data))[index][1]
    return data
