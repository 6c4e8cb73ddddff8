"""The CA and the first user of a cluster from `node install --secure`.

    ~/.config/logctl/sites/CLUSTER_ID/tls/    on the operator's machine, laid out as in a secured data folder
        ca.pem, ca.key                        the CA; for a CA of the operator's, ca.key is a symbolic link
        admin.properties                      the login of the super user `admin`, which the context uses

A node gets ca.pem and a keystore. The keystore's key is generated when the step runs, and is stored on the node only.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.contexts.contexts import site_folder
from logctl.admin.nodes.secured_folder import CERTIFICATE_DAYS, make_admin
from logctl.common.atomic_write import atomic_write
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.files.sizes import KEYS_MAX_BYTES, read_file
from logctl.common.system.private_folders import make_private_folder
from logctl.local.secured_folder import ADMIN, admin_properties
from logctl.security.secrets import Secret

if TYPE_CHECKING:
    from logctl.security.authority import CertificateAuthority

_LONGEST_COMMON_NAME: Final = 64


class SiteSecurity(NamedTuple):
    """`own_ca`: the folder of --ca."""

    cluster_id: str
    own_ca: str | None = None

    @classmethod
    def of_step(cls, arguments: Mapping[str, Any]) -> SiteSecurity:
        return cls(arguments["cluster_id"], arguments["certificate"]["ca"])

    @property
    def login(self) -> Path:
        return admin_properties(site_folder(self.cluster_id))

    @property
    def folder(self) -> Path:
        return self.login.parent

    @property
    def exists(self) -> bool:
        return (self.folder / "ca.pem").exists()

    def check(self, truststores: Mapping[str, str]) -> None:
        """Raises LogctlError unless there is a CA, or can be a new one, that the nodes trust. `truststores`: the text
        of ca.pem, by machine."""
        if self.own_ca is None and not self.exists:
            if truststores:
                raise UsageError(
                    f"the cluster is secured, but its certificate authority (CA) files are not in {self.folder}",
                    "copy the CA folder from the machine that installed the cluster, or name a CA folder with --ca",
                )
            return
        source = Path(self.own_ca or self.folder)
        if not (source / "ca.pem").exists():
            raise UsageError(f"{source} has no ca.pem", "--ca takes a folder with ca.pem and its key ca.key")
        _authority(source).check_usable()
        certificate = _first_certificate(_text(source / "ca.pem"))
        stores = {**truststores, **({str(self.folder): _text(self.folder / "ca.pem")} if self.exists else {})}
        for name, text in stores.items():
            if certificate not in "".join(text.split()):
                hint = "give --ca the folder of the CA that the cluster was installed with"
                raise UsageError(f"the CA in {source} is not the CA of {name}", hint)

    def create(self, *, with_admin: bool) -> None:
        """Make the files that are missing. Raises OperationFailed."""
        from logctl.security.authority import CertificateAuthority

        try:
            for folder in reversed([self.folder, *self.folder.parents[:2]]):
                make_private_folder(folder)
            if self.own_ca is not None and not (self.folder / "ca.key").exists():
                (self.folder / "ca.key").unlink(missing_ok=True)
                (self.folder / "ca.key").symlink_to(Path(self.own_ca, "ca.key"))
            if self.own_ca is not None and not self.exists:
                atomic_write(self.folder / "ca.pem", _certificates(Path(self.own_ca, "ca.pem")).decode(), 0o644)
        except OSError as error:
            raise OperationFailed(f"the CA folder {self.folder} cannot be written: {error.strerror}") from None
        if not self.exists:
            CertificateAuthority.create(self.folder)
        if with_admin:
            make_admin(self.folder.parent)

    def expiry_warnings(self, days: int = CERTIFICATE_DAYS) -> tuple[str, ...]:
        """Return the warnings about the end of the CA that will sign. A CA that is yet to be created has none."""
        source = self.folder if self.exists and (self.folder / "ca.key").exists() else self.own_ca
        return () if source is None else _authority(Path(source)).expiry_warnings(days)

    def truststore(self) -> bytes:
        return _certificates(self.folder / "ca.pem")

    def keystore(self, node: str, hosts: Sequence[str], days: int = CERTIFICATE_DAYS) -> bytes:
        from logctl.security.authority import NODES

        return _authority(self.folder).keystore(node[:_LONGEST_COMMON_NAME], NODES, hosts, days)

    def password(self) -> Secret:
        from logctl.security.first_users import from_properties

        return from_properties(self.login)[ADMIN]


def _authority(folder: Path) -> CertificateAuthority:
    from logctl.security.authority import CertificateAuthority

    return CertificateAuthority(folder)


def _text(path: Path) -> str:
    try:
        return read_file(path, KEYS_MAX_BYTES).decode("ascii", "ignore")
    except OSError as error:
        raise OperationFailed(f"the CA certificate {path} cannot be read: {error.strerror}") from None


def _certificates(path: Path) -> bytes:
    """Return the certificates of a PEM file, without a key that the file may have beside them."""
    from cryptography.hazmat.primitives.serialization import Encoding
    from cryptography.x509 import load_pem_x509_certificates

    return b"".join(link.public_bytes(Encoding.PEM) for link in load_pem_x509_certificates(_text(path).encode()))


def _first_certificate(text: str) -> str:
    """Return the first certificate's base64 without white space."""
    return "".join(text.partition("-----BEGIN CERTIFICATE-----")[2].partition("-----")[0].split())
