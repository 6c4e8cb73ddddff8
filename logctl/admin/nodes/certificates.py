"""Certificates in files: making them with an authority of one's own, and when they expire."""

from __future__ import annotations

import os
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final, NamedTuple, TypedDict

from logctl.admin.listings.columns import USEFUL, Column, moment, plain
from logctl.admin.listings.listing import Listing
from logctl.common.errors import UsageError
from logctl.common.system.paths import is_file_name

if TYPE_CHECKING:
    from logctl.security.authority import FoundCertificate

SOON_DAYS: Final = 30
_DAY_MS: Final = 86_400_000


class ListedCertificate(TypedDict):
    name: Annotated[str, "path of the certificate file; only its first certificate is listed"]
    subject: str
    names: Annotated[list[str], "host names and IP addresses that the certificate is valid for"]
    expires: Annotated[int, "when the certificate expires, in ms since 1970"]
    days_left: Annotated[int, "whole days until the certificate expires; negative once expired"]
    state: Annotated[str, f"the certificate's state: valid, expiring (less than {SOON_DAYS} days left) or expired"]


LISTED: Final = Listing(
    "certificates",
    ListedCertificate,
    (
        plain("FILE", "name", prose=True),
        plain("SUBJECT", "subject", spare=USEFUL),
        Column("NAMES", lambda item: ",".join(item["names"]), spare=USEFUL),
        moment("EXPIRES", "expires"),
        plain("DAYS-LEFT", "days_left"),
        plain("STATE", "state"),
    ),
)


class WantedCertificate(NamedTuple):
    """A certificate to be made. `names`: hosts of a node, the first of which names it; without: a client."""

    name: str
    names: tuple[str, ...] = ()


def wanted_nodes(texts: Sequence[str]) -> list[WantedCertificate]:
    """Parse values of --node, such as `kafka1.example,10.0.0.1`. Raises UsageError."""
    host_lists = [tuple(part.strip() for part in text.split(",") if part.strip()) for text in texts]
    if not all(host_lists):
        raise UsageError("--node is empty", "give the node's host names or addresses: --node kafka1.example,10.0.0.1")
    return [WantedCertificate(names[0], names) for names in host_lists]


def make(folder: Path, wanted: Sequence[WantedCertificate], days: int, *, replace: bool) -> list[Path]:
    """Issue the certificates and return their paths, after the path of the CA if the CA is new. Existing files stay
    unless `replace`; a renewed certificate keeps its host names. Raises LogctlError."""
    from logctl.security.authority import CERTIFICATE, CLIENTS, NODES, CertificateAuthority

    for request in wanted:
        if not is_file_name(request.name) or os.path.normcase(request.name) == "ca":
            hint = "use a certificate name that is a valid file name, contains no '/' and is not 'ca'"
            raise UsageError(f"{request.name!r} cannot be used as the name of a certificate file", hint)
    is_new = not (folder / CERTIFICATE).exists()
    authority = CertificateAuthority.create(folder) if is_new else CertificateAuthority(folder)
    made = [folder / CERTIFICATE] if is_new else []
    left = [request for request in wanted if replace or not (folder / f"{request.name}.pem").exists()]
    before = {issued.name: issued.names for issued in issued_in(folder)} if replace else {}
    for request in left:
        if bool(before.get(request.name, request.names)) != bool(request.names):
            kind = "client" if request.names else "node"
            raise UsageError(
                f"{folder / request.name}.pem is a {kind} certificate, and cannot be renewed "
                f"as a {'node' if request.names else 'client'} certificate",
                f"to renew the existing {kind} certificate, use --{kind} {request.name}; "
                "or use another certificate name",
            )
    left = [
        request._replace(names=tuple(dict.fromkeys((*before.get(request.name, ()), *request.names))))
        for request in left
    ]
    return made + [
        authority.issue(request.name, NODES if request.names else CLIENTS, request.names, days) for request in left
    ]


def expiry_warnings(folder: Path, days: int) -> tuple[str, ...]:
    """Return a warning if the folder's CA expires before a new certificate for `days` would."""
    from logctl.security.authority import CertificateAuthority

    return CertificateAuthority(folder).expiry_warnings(days)


def issued_in(folder: Path) -> list[WantedCertificate]:
    """Return the certificates that `make` has put into the folder; other files are left out."""
    from logctl.security.authority import CLIENTS, NODES, found_in

    issued = []
    for path in sorted(folder.glob("*.pem")):
        with suppress(UsageError):
            certificate = found_in(path)
            if certificate.subject.replace("\\", "") in (f"CN={path.stem},OU={unit}" for unit in (NODES, CLIENTS)):
                issued.append(WantedCertificate(path.stem, certificate.names))
    return issued


def certificate_rows(paths: Sequence[Path]) -> list[ListedCertificate]:
    """Return the certificates in these files, and in the .pem files of these folders; soonest end first. Raises
    UsageError."""
    from logctl.security.authority import found_in

    files = [file for path in paths for file in (sorted(path.glob("*.pem")) if path.is_dir() else [path])]
    return sorted((_item(found_in(file)) for file in files), key=lambda item: item["expires"])


def _item(certificate: FoundCertificate) -> ListedCertificate:
    days = int((certificate.expires_ms - time.time() * 1000) // _DAY_MS)
    return {
        "name": str(certificate.path),
        "subject": certificate.subject,
        "names": list(certificate.names),
        "expires": certificate.expires_ms,
        "days_left": days,
        "state": "expired" if days < 0 else "expiring" if days < SOON_DAYS else "valid",
    }
