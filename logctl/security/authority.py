"""A small certificate authority in a folder, for those who have none.

    ca.pem          its certificate: the truststore of clients and nodes
    ca.key          its private key, which only `issue` needs
    NAME.pem        a certificate with its key: a keystore

Nodes have `OU=nodes` in their names and clients `OU=clients`, so that rules can keep clients from the listeners that
nodes use among themselves. Files with keys are readable by their owner alone.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address
from pathlib import Path
from typing import Final, NamedTuple

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, load_pem_private_key
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from logctl.common.atomic_write import atomic_write
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.files.sizes import KEYS_MAX_BYTES, read_file
from logctl.common.system.private_folders import make_private_folder
from logctl.security import distinguished_name

CERTIFICATE: Final = "ca.pem"
KEY: Final = "ca.key"
NODES: Final = "nodes"
CLIENTS: Final = "clients"
_AUTHORITY_DAYS: Final = 3650
_Names = x509.SubjectAlternativeName
_CLOCKS_DIFFER: Final = timedelta(hours=1)


class FoundCertificate(NamedTuple):
    """A certificate in a file, the first one where there are several."""

    path: Path
    subject: str
    names: tuple[str, ...]
    """Hosts and addresses that it is valid for."""
    expires_ms: int


class CertificateAuthority:
    """Signs certificates with the key in `folder`."""

    def __init__(self, folder: Path) -> None:
        """Raises OperationFailed when the files cannot be read, UsageError when the key is missing."""
        self.folder = folder
        if not (folder / KEY).exists():
            raise UsageError(
                f"{folder} has {CERTIFICATE}, but not its key {KEY}",
                "issue the certificate on the machine that has the CA's private key",
            )
        try:
            self._chain = x509.load_pem_x509_certificates(read_file(folder / CERTIFICATE, KEYS_MAX_BYTES))
            self._certificate = self._chain[0]
            key = load_pem_private_key(read_file(folder / KEY, KEYS_MAX_BYTES), None)
        except (OSError, ValueError, TypeError) as error:  # TypeError: the key has a passphrase
            raise OperationFailed(f"the certificate authority in {folder} cannot be read: {error}") from None
        if not isinstance(key, ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey):
            raise OperationFailed(f"{folder / KEY} is neither an EC key nor an RSA key")
        if key.public_key() != self._certificate.public_key():
            raise OperationFailed(f"{folder / KEY} is not the key of the first certificate in {folder / CERTIFICATE}")
        self._key = key

    @classmethod
    def create(cls, folder: Path) -> CertificateAuthority:
        """A new one. Raises OperationFailed."""
        key = ec.generate_private_key(ec.SECP256R1())
        name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "logctl authority")])
        usage = x509.KeyUsage(
            digital_signature=False, content_commitment=False, key_encipherment=False, data_encipherment=False,
            key_agreement=False, key_cert_sign=True, crl_sign=True, encipher_only=False, decipher_only=False,
        )  # fmt: skip
        identifier = x509.SubjectKeyIdentifier.from_public_key(key.public_key())
        builder = _builder(name, name, key, _after(_AUTHORITY_DAYS))
        builder = builder.add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        builder = builder.add_extension(usage, critical=True).add_extension(identifier, critical=False)
        _make(folder)
        _write(folder / KEY, _pem(key))
        _write(folder / CERTIFICATE, builder.sign(key, SHA256()).public_bytes(Encoding.PEM), mode=0o644)
        return cls(folder)

    def issue(self, name: str, unit: str, hosts: Sequence[str], days: int) -> Path:
        """A keystore for a node (unit NODES) that is reached at these hosts, or a client. Raises OperationFailed."""
        path = self.folder / f"{name}.pem"
        _write(path, self.keystore(name, unit, hosts, days))
        return path

    def keystore(self, name: str, unit: str, hosts: Sequence[str], days: int) -> bytes:
        """The content of such a keystore: a new key and its certificate, which expires with the CA at the latest."""
        key = ec.generate_private_key(ec.SECP256R1())
        subject = x509.Name(
            [x509.NameAttribute(NameOID.ORGANIZATIONAL_UNIT_NAME, unit), x509.NameAttribute(NameOID.COMMON_NAME, name)]
        )
        # A node is a client of other nodes, too.
        usages = [ExtendedKeyUsageOID.CLIENT_AUTH, *([ExtendedKeyUsageOID.SERVER_AUTH] if unit == NODES else [])]
        builder = _builder(subject, self._certificate.subject, key, min(_after(days), self.valid_until))
        builder = builder.add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        builder = builder.add_extension(x509.ExtendedKeyUsage(usages), critical=False)
        builder = builder.add_extension(self._identifier(), critical=False)
        if hosts:
            builder = builder.add_extension(_Names([_host(one) for one in hosts]), critical=False)
        return _pem(key) + builder.sign(self._key, SHA256()).public_bytes(Encoding.PEM)

    @property
    def valid_until(self) -> datetime:
        """The earliest end of the CA's certificate and of its issuers in ca.pem."""
        link, ends = self._certificate, {self._certificate.subject: self._certificate.not_valid_after_utc}
        while link.issuer not in ends and (issuers := [item for item in self._chain if item.subject == link.issuer]):
            link = max(issuers, key=lambda item: item.not_valid_after_utc)
            ends[link.subject] = link.not_valid_after_utc
        return min(ends.values())

    def expiry_warnings(self, days: int) -> tuple[str, ...]:
        """A warning if the CA expires before a new certificate for `days` would."""
        if self.valid_until >= _after(days) - _CLOCKS_DIFFER:
            return ()
        expiry = f"the CA in {self.folder} expires on {self.valid_until:%F}"
        return (f"{expiry}, so the new certificates expire then, not in {days} days: replace the CA before that date",)

    def _identifier(self) -> x509.AuthorityKeyIdentifier:
        try:
            own = self._certificate.extensions.get_extension_for_class(x509.SubjectKeyIdentifier).value
        except x509.ExtensionNotFound:
            return x509.AuthorityKeyIdentifier.from_issuer_public_key(self._key.public_key())
        return x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(own)

    def check_usable(self) -> None:
        """Raises UsageError unless ca.pem, as a truststore, admits the certificates that this CA signs now."""
        path, own = self.folder / CERTIFICATE, self._certificate
        if not any(isinstance(field.value, x509.BasicConstraints) and field.value.ca for field in own.extensions):
            raise UsageError(
                f"the first certificate in {path} is not that of a CA",
                f"put the certificate authority's own certificate first in {path}",
            )
        if not own.not_valid_before_utc <= datetime.now(UTC) <= own.not_valid_after_utc:
            period = f"{own.not_valid_before_utc:%F} to {own.not_valid_after_utc:%F}"
            raise UsageError(
                f"the CA certificate in {path} is valid only from {period}, not now",
                "renew the CA's certificate, or check this machine's clock",
            )
        if not {link.issuer for link in self._chain} <= {link.subject for link in self._chain}:
            raise UsageError(
                f"the certificate chain in {path} is incomplete",
                f"append the issuers' certificates, up to the root CA, to {path}",
            )


def _after(days: int) -> datetime:
    return datetime.now(UTC) + timedelta(days=days)


def _builder(
    subject: x509.Name, issuer: x509.Name, key: ec.EllipticCurvePrivateKey, end: datetime
) -> x509.CertificateBuilder:
    begin = min(datetime.now(UTC) - _CLOCKS_DIFFER, end)
    return x509.CertificateBuilder(issuer, subject, key.public_key(), x509.random_serial_number(), begin, end)


def _host(name: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ip_address(name))
    except ValueError:
        return x509.DNSName(name)


def _pem(key: ec.EllipticCurvePrivateKey) -> bytes:
    return key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())


def _make(folder: Path) -> None:
    try:
        make_private_folder(folder)
    except OSError as error:
        raise OperationFailed(f"the certificate folder {folder} cannot be created: {error.strerror}") from None


def _write(path: Path, data: bytes, mode: int = 0o600) -> None:
    """Write a file atomically, since a running node may read it. Raises OperationFailed."""
    try:
        atomic_write(path, data, mode)
    except OSError as error:
        raise OperationFailed(f"the certificate or key file {path} cannot be written: {error.strerror}") from None


def host_names(certificate: x509.Certificate) -> tuple[str, ...]:
    """The hosts and addresses that the certificate is valid for."""
    try:
        return tuple(str(one.value) for one in certificate.extensions.get_extension_for_class(_Names).value)
    except x509.ExtensionNotFound:
        return ()


def found_in(path: Path) -> FoundCertificate:
    """Raises UsageError for a file without a certificate in PEM."""
    try:
        certificate = x509.load_pem_x509_certificate(read_file(path, KEYS_MAX_BYTES))
    except OSError as error:
        reason = (error.strerror or str(error)).lower()
        raise UsageError(f"the certificate file {path} cannot be read: {reason}") from None
    except ValueError:
        raise UsageError(f"{path} has no certificate in PEM format") from None
    return FoundCertificate(
        path,
        distinguished_name.subject(certificate.public_bytes(Encoding.DER)),
        host_names(certificate),
        int(certificate.not_valid_after_utc.timestamp() * 1000),
    )
