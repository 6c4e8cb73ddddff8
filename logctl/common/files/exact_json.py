"""JSON whose numbers keep the digits they were written with: 0.10 stays 0.10, and 123456789012345678901234.5 whole.

For the text of records, which are their owners'. Python's own `json` can read such numbers, but not write them again:
that is what `simplejson` is for.
"""

from __future__ import annotations

from typing import Any, Final

import simplejson

from logctl.common.files.json_text import refuse_constant, without_doubles

Number: Final[Any] = simplejson.RawJSON
"""A number as it was written: `encoded_json`."""

_DECODER: Final = simplejson.JSONDecoder(
    object_pairs_hook=without_doubles,
    parse_int=Number,
    parse_float=Number,
    parse_constant=refuse_constant,
    allow_nan=True,  # so that they reach refuse_constant, which says what is wrong
)
_COMPACT: Final = simplejson.JSONEncoder(ensure_ascii=False, separators=(",", ":"))
_SPACED: Final = simplejson.JSONEncoder(ensure_ascii=False, separators=(", ", ": "))
_INDENTED: Final = simplejson.JSONEncoder(ensure_ascii=False, indent=2)


def loads(text: str) -> Any:
    """Raises ValueError that says what is wrong, also for a name that is given twice and for NaN, and
    RecursionError."""
    try:
        return _DECODER.decode(text)
    except RecursionError:  # simplejson's is a JSONDecodeError too, which callers would take for wrong syntax
        raise RecursionError("the document is nested too deeply") from None
    except simplejson.JSONDecodeError as error:
        raise ValueError(f"{error.msg.lower()} (column {error.colno})") from None


def compact(value: Any) -> str:
    """Without blanks, as payloads are written."""
    return str(_COMPACT.encode(value))


def spaced(value: Any) -> str:
    """On one line."""
    return str(_SPACED.encode(value))


def indented(value: Any) -> str:
    """Over several lines."""
    return str(_INDENTED.encode(value))
