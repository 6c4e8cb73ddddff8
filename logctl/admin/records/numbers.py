"""Numbers as keys and values: the bytes of Java's serializers, big-endian, and the text that Java prints. Pure."""

from __future__ import annotations

import math
import re
import struct
from typing import Final

NUMBER_FORMATS: Final = {"short": ">h", "int": ">i", "long": ">q", "float": ">f", "double": ">d"}
_FRACTIONAL: Final = ("float", "double")
_WHOLE: Final = r"[+-]?[0-9]{1,30}"
_DECIMAL: Final = r"[+-]?(?:(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][+-]?[0-9]+)?|Infinity)|NaN"


def number_text(data: bytes, form: str) -> str:
    """Return the number as text. Raises ValueError for bytes of another length."""
    code = NUMBER_FORMATS[form]
    if len(data) != struct.calcsize(code):
        raise ValueError(f"the format {form} needs {struct.calcsize(code)} bytes, but the data has {len(data):,}")
    [number] = struct.unpack(code, data)
    return _fraction_text(number, code) if form in _FRACTIONAL else str(number)


def _fraction_text(number: float, code: str) -> str:
    """Return the shortest digits that give the number again, with an exponent below 0.001 and from 10,000,000."""
    if not math.isfinite(number):
        return "NaN" if math.isnan(number) else "Infinity" if number > 0 else "-Infinity"
    packed = struct.pack(code, number)
    text = next(text for digits in range(1, 17) if _packed(code, float(text := f"{number:.{digits}e}")) == packed)
    if not number or 1e-3 <= abs(float(text)) < 1e7:
        return repr(float(text))
    digits, _, exponent = text.partition("e")
    return f"{digits}E{int(exponent)}"


def _packed(code: str, number: float) -> bytes | None:
    try:
        return struct.pack(code, number)
    except struct.error, OverflowError:
        return None


def number_bytes(text: str, form: str) -> bytes:
    """Return the bytes of a number. Raises ValueError for text that is no number of this format."""
    text, is_fractional = text.strip(), form in _FRACTIONAL
    if not re.fullmatch(_DECIMAL if is_fractional else _WHOLE, text):
        raise ValueError(f"{text[:40]!r} is not a {'number' if is_fractional else 'whole number'}")
    number = float(text) if is_fractional else int(text)
    data = _packed(NUMBER_FORMATS[form], number)
    if data is None or (math.isinf(number) and not text.endswith("Infinity")):
        raise ValueError(f"{text[:40]} is outside the range of the format {form}")
    return data
