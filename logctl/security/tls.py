"""TLS contexts of clients and listeners: whom to trust and who to be, from files as Java and librdkafka take them.

A store is known by its content, not by its name or its declared type: PEM by its armour, JKS by its magic number,
anything else is taken for PKCS#12. The standard library speaks TLS and reads PEM; PKCS#12 is taken apart by
security/pkcs12, imported only then, and JKS by security/jks. JCEKS is refused with the line that converts it.

Private keys never touch a disk here: what did not come from a PEM file is handed to OpenSSL, which wants a file name,
in memory where the system can do that (Linux), and otherwise in a file of mode 0600 that exists while it is read.
"""

from __future__ import annotations

import base64
import os
import re
import ssl
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.files.sizes import KEYS_MAX_BYTES, read_file
from logctl.common.files.text import refuse_utf_16
from logctl.common.system.certificates import trust_system_authorities
from logctl.common.system.private_folders import open_private
from logctl.security import cipher_suites, jks
from logctl.security.secrets import Secret

_PEM: Final = re.compile(rb"-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END \1-----", re.DOTALL)
_JCEKS: Final = b"\xce\xce\xce\xce"
_VERSIONS: Final = {"TLSV1.2": ssl.TLSVersion.TLSv1_2, "TLSV1.3": ssl.TLSVersion.TLSv1_3}


class Store(NamedTuple):
    """Certificates, perhaps with a key: from a file, or as PEM text. `name`: of the property, for what goes wrong."""

    name: str
    path: str | None = None
    text: Secret | None = None
    password: Secret | None = None


class TlsSettings(NamedTuple):
    """`trust`: whose signature counts, the system's authorities when None. `identity`: our own certificate, with its
    key in the same store or in `key`."""

    trust: Store | None = None
    identity: Store | None = None
    key: Store | None = None
    key_password: Secret | None = None
    check_host_name: bool = True
    check_certificate: bool = True
    versions: tuple[str, ...] = ()
    cipher_suites: tuple[str, ...] = ()


def client_contexts(settings: TlsSettings) -> list[ssl.SSLContext]:
    """A context for each key of the keystore, or one without a key. Raises UsageError for what cannot be read."""
    if settings.identity is None:
        return [_client_context(settings)]
    contexts = []
    for identity in _identities(settings):
        contexts.append(_client_context(settings))
        _identify(contexts[-1], settings, identity)
    return contexts


def _client_context(settings: TlsSettings) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = settings.check_host_name and settings.check_certificate
    context.verify_mode = ssl.CERT_REQUIRED if settings.check_certificate else ssl.CERT_NONE
    # As in Java, every certificate in the truststore counts, also that of an intermediate authority or of a broker.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    _restrict(context, settings)
    _trust(context, settings.trust)
    return context


def https_context(truststore: Store | None) -> ssl.SSLContext:
    """For a client without a certificate; without a truststore, the system's authorities count. Raises UsageError."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    _trust(context, truststore)
    return context


def server_context(settings: TlsSettings, client_auth: str) -> ssl.SSLContext:
    """The context of a listener. `client_auth`: 'required', 'requested' or 'none', as `ssl.client.auth` has it. Raises
    UsageError for what cannot be read."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    _restrict(context, settings)
    if settings.identity is None:
        raise UsageError("a listener with TLS needs a certificate and its key", _HOW_TO_IDENTIFY)
    for identity in reversed(_identities(settings)):  # OpenSSL keeps the last key of each type
        _identify(context, settings, identity)
    if client_auth != "none":
        context.verify_mode = ssl.CERT_REQUIRED if client_auth == "required" else ssl.CERT_OPTIONAL
        _trust(context, settings.trust)
    return context


def own_certificates(settings: TlsSettings) -> list[bytes]:
    """The certificate of each key in the keystore, in DER. Raises UsageError."""
    return [base64.b64decode(_PEM.findall(identity.certificates)[0][1]) for identity in _identities(settings)]


def trusted_pem(store: Store) -> bytes:
    """The certificates of a truststore. Raises UsageError."""
    data = _content(store)
    pem = _blocks(data, "CERTIFICATE") if _is_pem(data) else _as_pem(_unpacked(store, data).anchors)
    if not pem:
        raise UsageError(f"{_where(store)} contains no certificate")
    return pem


def identity_pem(settings: TlsSettings) -> tuple[bytes, bytes]:
    """The certificate chain and the unencrypted PKCS#8 key of the keystore's first key. Raises UsageError."""
    from cryptography.hazmat.primitives import serialization

    store, chain, pem = _identities(settings)[0]
    secret = settings.key_password or store.password
    password = secret.reveal().encode() if secret and b"ENCRYPTED" in pem else None
    try:
        key = serialization.load_pem_private_key(pem, password)
    except TypeError, ValueError:
        raise UsageError(f"{_where(store)}: the private key cannot be loaded", "check ssl.key.password") from None
    encoding, form = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8
    return chain, key.private_bytes(encoding, form, serialization.NoEncryption())


def _restrict(context: ssl.SSLContext, settings: TlsSettings) -> None:
    _limit_versions(context, settings.versions)
    if settings.cipher_suites:
        cipher_suites.restrict(context, settings.cipher_suites)


def _limit_versions(context: ssl.SSLContext, names: tuple[str, ...]) -> None:
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    if not names:
        return
    known = sorted(_VERSIONS[name.upper()] for name in names if name.upper() in _VERSIONS)
    if not known:
        raise UsageError(f"ssl.enabled.protocols: none of {', '.join(names)} is supported", "use TLSv1.2 or TLSv1.3")
    context.minimum_version, context.maximum_version = known[0], known[-1]


# -- whom to trust -----------------------------------------------------------------------------------------------------


def _trust(context: ssl.SSLContext, store: Store | None) -> None:
    if store is None:
        trust_system_authorities(context)
        return
    if store.path is not None and os.path.isdir(store.path):
        context.load_verify_locations(capath=store.path)
        return
    pem = trusted_pem(store)
    try:
        context.load_verify_locations(cadata=pem.decode("ascii"))
    except (ssl.SSLError, UnicodeDecodeError) as error:
        raise UsageError(f"{_where(store)}: the certificates cannot be read ({_reason(error)})") from None


# -- who to be ---------------------------------------------------------------------------------------------------------


class _Identity(NamedTuple):
    """A key with its chain, both in PEM."""

    store: Store
    certificates: bytes
    key: bytes


def _identities(settings: TlsSettings) -> list[_Identity]:
    store = settings.identity
    assert store is not None
    data = _content(store)
    if _is_pem(data):
        pairs = [(_blocks(data, "CERTIFICATE"), _blocks(_content(settings.key or store), "PRIVATE KEY"))]
    else:
        entries = _unpacked(store, data, settings.key_password or store.password).keys
        pairs = [(_as_pem(chain), _PRIVATE_KEY % base64.encodebytes(key)) for key, chain in entries if key]
    identities = [_Identity(store, chain, key) for chain, key in pairs if chain and key]
    if not identities:
        lacking = "certificate" if pairs and not pairs[0][0] else "private key"
        raise UsageError(f"{_where(store)} contains no {lacking}", _HOW_TO_IDENTIFY)
    return identities


def _identify(context: ssl.SSLContext, settings: TlsSettings, identity: _Identity) -> None:
    store, chain, key = identity
    password = settings.key_password or store.password

    def reveal() -> str:
        if password is None:
            raise UsageError(f"{_where(settings.key or store)}: the private key is encrypted", "set ssl.key.password")
        return password.reveal()

    try:
        with _as_file(chain) as chain_path, _as_file(key) as key_path:
            context.load_cert_chain(chain_path, key_path, reveal)
    except ssl.SSLError as error:
        hint = "check that the private key matches the certificate and that ssl.key.password is correct"
        raise UsageError(f"{_where(store)}: the private key cannot be loaded ({_reason(error)})", hint) from None


_HOW_TO_IDENTIFY: Final = (
    "set ssl.keystore.location to a PEM file with the private key and the certificate chain, or name a separate key "
    "file with librdkafka's ssl.key.location"
)


@contextmanager
def _as_file(data: bytes) -> Iterator[str]:
    if hasattr(os, "memfd_create"):
        descriptor = os.memfd_create("pem")
        try:
            os.write(descriptor, data)
            yield f"/proc/self/fd/{descriptor}"
        finally:
            os.close(descriptor)
        return
    with tempfile.TemporaryDirectory() as folder:  # on Windows, OpenSSL cannot open a NamedTemporaryFile
        path = os.path.join(folder, "pem")
        with open(path, "wb", opener=open_private) as file:
            file.write(data)
        yield path


# -- stores ------------------------------------------------------------------------------------------------------------


def _content(store: Store) -> bytes:
    if store.text is not None:
        data = store.text.reveal().encode()
        if not _is_pem(data):
            raise UsageError(
                f"the value of {store.name} is not in PEM form", f"set {store.name} to PEM text (-----BEGIN ...)"
            )
        return data
    assert store.path is not None
    try:
        data = read_file(os.path.expanduser(store.path), KEYS_MAX_BYTES)
    except OSError as error:
        raise UsageError(f"{_where(store)} cannot be read: {(error.strerror or str(error)).lower()}") from None
    refuse_utf_16(data, _where(store))
    if data.startswith(_JCEKS):
        path = store.path
        raise UsageError(
            f"{_where(store)} is in JCEKS, a format that only Java reads",
            f"convert the JCEKS file to PKCS12: keytool -importkeystore -srckeystore {path} -destkeystore {path}.p12 "
            "-deststoretype PKCS12",
        )
    return data


def _where(store: Store) -> str:
    return store.name if store.path is None else f"{store.name}: {store.path}"


def _is_pem(data: bytes) -> bool:
    return b"-----BEGIN " in data


def _blocks(data: bytes, kind: str) -> bytes:
    """The blocks whose label ends in `kind`, laid out as OpenSSL wants them: in .properties files the line breaks are
    usually gone."""
    found = []
    for match in _PEM.finditer(data):
        label, body = match[1], match[2]
        if not label.decode().endswith(kind):
            continue
        if b":" in body:  # headers of a key encrypted in the old way, whose lines matter
            found.append(match[0])
            continue
        packed = b"".join(body.split())
        lines = [packed[at : at + 64] for at in range(0, len(packed), 64)]
        found.append(b"\n".join((b"-----BEGIN " + label + b"-----", *lines, b"-----END " + label + b"-----")))
    return b"\n".join((*found, b"")) if found else b""


def _unpacked(store: Store, data: bytes, key_password: Secret | None = None) -> jks.JavaStore:
    if data.startswith(jks.MAGIC):
        return _from_java(store, data, key_password)
    from logctl.security import pkcs12

    try:
        return pkcs12.read(data, store.password.reveal() if store.password is not None else None)
    except ValueError:
        raise UsageError(
            f"{_where(store)} cannot be opened: it is neither PEM nor PKCS#12, or the password is wrong",
            f"set {'ssl.truststore' if 'trust' in store.name or '.ca.' in store.name else 'ssl.keystore'}.password",
        ) from None


def _from_java(store: Store, data: bytes, key_password: Secret | None) -> jks.JavaStore:
    password = store.password.reveal() if store.password is not None else None
    try:
        return jks.read(data, password, key_password.reveal() if key_password is not None else None)
    except jks.WrongPassword:
        hint = f"set {'ssl.truststore' if 'trust' in store.name else 'ssl.keystore'}.password"
        raise UsageError(f"{_where(store)} cannot be opened: the password is wrong", hint) from None
    except ValueError as error:
        raise UsageError(f"{_where(store)} is not a valid JKS store: {error}") from None


def _as_pem(certificates: Iterable[bytes]) -> bytes:
    return "".join(map(ssl.DER_cert_to_PEM_cert, certificates)).encode()


_PRIVATE_KEY: Final = b"-----BEGIN PRIVATE KEY-----\n%s-----END PRIVATE KEY-----\n"


def _reason(error: Exception) -> str:
    said = getattr(error, "reason", None) or str(error)
    return str(said).lower().replace("_", " ")
