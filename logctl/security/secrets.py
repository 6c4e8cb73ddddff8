"""Text that must not be seen: it can be revealed where it is used, and shows itself nowhere else."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final, NoReturn

HIDDEN: Final = "(not shown)"
_SECRET: Final = re.compile(
    r"passw(or)?d|passphrase|secret|jaas\.config|credential|(^|\.)ssl\.keystore\.key$|(^|[._-])(token|api[._-]?key)$"
    r"|\.azure\.account\.key$|\.access\.key\.id$"
)


def looks_secret(name: str) -> bool:
    """Does a setting of that name hold a password or a key, as far as its name tells?"""
    return _SECRET.search(name) is not None


def fits_mask(text: str, masked: str, part: str = ".*") -> bool:
    """Whether `masked` is the text with '(not shown)' in place of some parts, which match the expression `part`."""
    return re.fullmatch(part.join(map(re.escape, masked.split(HIDDEN))), text, re.DOTALL) is not None


class Secret:
    """A password or a key. str(), repr() and formatting give '(not shown)'; `json` and `pickle` refuse it, so that it
    reaches neither a terminal nor a file unless somebody says `reveal()`."""

    __slots__ = ("_text",)

    def __init__(self, text: str) -> None:
        self._text = text

    def reveal(self) -> str:
        """The text itself, for the one place that sends it."""
        return self._text

    def __str__(self) -> str:
        return HIDDEN

    __repr__ = __str__

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Secret) and other._text == self._text

    def __hash__(self) -> int:
        return hash((Secret, self._text))

    def __bool__(self) -> bool:
        return bool(self._text)

    def __copy__(self) -> Secret:
        return self

    def __deepcopy__(self, memory: object) -> Secret:
        return self

    def __reduce__(self) -> NoReturn:
        raise TypeError("a password or other secret held by logctl cannot be serialized with Python's pickle or YAML")


def concealed(value: Any) -> Any:
    """Mappings, lists and tuples as they are (tuples as lists), with '(not shown)' in place of every Secret."""
    if isinstance(value, Secret):
        return HIDDEN
    if isinstance(value, Mapping):
        return {key: concealed(one) for key, one in value.items()}
    if isinstance(value, list | tuple):
        return [concealed(one) for one in value]
    return value


def same_secret(known: Secret, given: str) -> bool:
    """Compare without a difference in time that depends on where they differ."""
    import hmac  # loads OpenSSL, which a command without passwords does not need

    return hmac.compare_digest(known.reveal().encode(), given.encode())
