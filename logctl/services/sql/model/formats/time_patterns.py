"""Java's patterns for dates and times as those of DuckDB's `strptime`. Pure."""

from __future__ import annotations

import re
from typing import Final

from logctl.common.errors import UsageError

_PAIRS: Final = (
    "yyyy:%Y uuuu:%Y yy:%y MMMM:%B MMM:%b MM:%m M:%-m dd:%d d:%-d EEEE:%A EEE:%a HH:%H H:%-H hh:%I h:%-I a:%p mm:%M "
    "m:%-M ss:%S s:%-S SSS:%g SSSSSS:%f X:%z XX:%z XXX:%z Z:%z"
)
_LETTERS: Final = dict(pair.split(":") for pair in _PAIRS.split())
_PART: Final = re.compile(r"'((?:[^']|'')+)'|''|([A-Za-z])\2*|.", re.DOTALL)


def strptime_pattern(java_pattern: str) -> str:
    """Raises UsageError for a part that DuckDB has no equivalent of."""
    parts = []
    for found in _PART.finditer(java_pattern):
        if found[0] in _LETTERS:
            parts.append(_LETTERS[found[0]])
        elif found[2] or found[0] in "'[]{}#":
            raise UsageError(
                f"the date and time pattern has the unsupported part {found[0]}",
                f"write the date and time pattern with {', '.join(_LETTERS)}",
            )
        else:
            parts.append((found[1] or found[0]).replace("''", "'").replace("%", "%%"))
    return "".join(parts)
