"""Finds the names in a quota that match no client."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from logctl.admin.acls.name_mismatch import NameMismatch, subject_mismatch
from logctl.security.distinguished_name import brokers_spelling
from logctl.security.quotas import IP, USER, user_of


def quota_mismatches(parts: Iterable[tuple[str, str | None]]) -> Iterator[NameMismatch]:
    """Yield why a quota for these (kind, name) pairs would miss the clients that it seems to name."""
    for kind, name in parts:
        if name is None:
            continue
        default = f"for a default quota, give --{kind.removesuffix('-id')}-defaults"
        if kind == USER and name.lower().startswith("user:"):
            reason = f"a quota for {name} does not limit the user {user_of(name)}"
            yield NameMismatch(reason, f"write the name without '{name[:5]}'")
        elif kind == USER and (spelling := brokers_spelling(name)) != name:
            yield subject_mismatch(spelling)
        elif "*" in name:
            reason = f"a quota treats {name} as the literal name of one {kind}, not as a pattern"
            yield NameMismatch(reason, default, name == "*")
        elif name.lower() in ("<default>", "default"):
            yield NameMismatch(f"this quota is for the {kind} that is literally named {name}", default)
        elif "," in name and "=" not in name:  # the subject of a certificate has commas
            yield NameMismatch(f"{name} is the name of one {kind}, not a list", f"set a quota for each {kind}")
        elif name != name.strip():
            yield NameMismatch(f"the {kind} {name!r} begins or ends with white space, which counts as part of the name")
        elif kind == IP and "/" in name:
            yield NameMismatch(f"a quota is for one IP address, not for the range {name}", default, True)
