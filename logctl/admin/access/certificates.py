"""Certificates in files: making them with an authority of one's own, and when they expire."""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final, NamedTuple, TypedDict

from logctl.admin.listings.columns import USEFUL, Column, moment, plain
from logctl.admin.listings.listing import Listing
from logctl.common.errors import UsageError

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
        Column("NAMES", lambda one: ",".join(one["names"]), spare=USEFUL),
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
    """Of texts like `kafka1.example,10.0.0.1`. Raises UsageError."""
    found = [tuple(part.strip() for part in text.split(",") if part.strip()) for text in texts]
    if not all(found):
        raise UsageError("--node is empty", "give the node's host names or addresses: --node kafka1.example,10.0.0.1")
    return [WantedCertificate(names[0], names) for names in found]


def make(folder: Path, wanted: Sequence[WantedCertificate], days: int, *, replace: bool) -> list[Path]:
    """The files made, that of the authority first if it is new. What is there is left alone unless `replace`; a
    renewed certificate keeps its host names. Raises LogctlError."""
    from logctl.security.authority import CERTIFICATE, CLIENTS, NODES, CertificateAuthority

    for one in wanted:
        if "/" in one.name or one.name in ("", ".", "..", "ca"):
            hint = "use a certificate name that contains no '/' and is not 'ca'"
            raise UsageError(f"{one.name!r} cannot be used as the name of a certificate file", hint)
    is_new = not (folder / CERTIFICATE).exists()
    authority = CertificateAuthority.create(folder) if is_new else CertificateAuthority(folder)
    made = [folder / CERTIFICATE] if is_new else []
    left = [one for one in wanted if replace or not (folder / f"{one.name}.pem").exists()]
    before = {one.name: one.names for one in issued_in(folder)} if replace else {}
    for one in left:
        if bool(before.get(one.name, one.names)) != bool(one.names):
            kind = "client" if one.names else "node"
            raise UsageError(
                f"{folder / one.name}.pem is a {kind} certificate, and cannot be renewed "
                f"as a {'node' if one.names else 'client'} certificate",
                f"to renew the existing {kind} certificate, use --{kind} {one.name}; or use another certificate name",
            )
    left = [one._replace(names=tuple(dict.fromkeys((*before.get(one.name, ()), *one.names)))) for one in left]
    return made + [authority.issue(one.name, NODES if one.names else CLIENTS, one.names, days) for one in left]


def expiry_warnings(folder: Path, days: int) -> tuple[str, ...]:
    """A warning if the folder's CA expires before a new certificate for `days` would."""
    from logctl.security.authority import CertificateAuthority

    return CertificateAuthority(folder).expiry_warnings(days)


def issued_in(folder: Path) -> list[WantedCertificate]:
    """The certificates that `make` has put into the folder; other files are left out."""
    from logctl.security.authority import CLIENTS, NODES, found_in

    issued = []
    for path in sorted(folder.glob("*.pem")):
        with suppress(UsageError):
            found = found_in(path)
            if found.subject.replace("\\", "") in (f"CN={path.stem},OU={unit}" for unit in (NODES, CLIENTS)):
                issued.append(WantedCertificate(path.stem, found.names))
    return issued


def listed(paths: Sequence[Path]) -> list[ListedCertificate]:
    """The certificates in these files, and in the .pem files of these folders; soonest end first. Raises UsageError."""
    from logctl.security.authority import found_in

    files = [file for path in paths for file in (sorted(path.glob("*.pem")) if path.is_dir() else [path])]
    return sorted((_item(found_in(file)) for file in files), key=lambda one: one["expires"])


def _item(found: FoundCertificate) -> ListedCertificate:
    days = int((found.expires_ms - time.time() * 1000) // _DAY_MS)
    return {
        "name": str(found.path),
        "subject": found.subject,
        "names": list(found.names),
        "expires": found.expires_ms,
        "days_left": days,
        "state": "expired" if days < 0 else "expiring" if days < SOON_DAYS else "valid",
    }
