"""Reads the validation cases, and their values as JSON with exact decimals."""

import json
import pathlib
import re
from decimal import Decimal

POSITIONS = {"even": (0,), "odd": (1,), "all": (0, 1)}


class AdapterGap(Exception):
    """The runner cannot encode or decode the case's data. No verdict on logctl."""


def dumps(value):
    if isinstance(value, dict):
        return "{" + ",".join(f"{json.dumps(str(k))}:{dumps(v)}" for k, v in value.items()) + "}"
    if isinstance(value, list | tuple):
        return "[" + ",".join(map(dumps, value)) + "]"
    return str(value) if isinstance(value, Decimal) else json.dumps(value, ensure_ascii=False)


def loads(text):
    return json.loads(text, parse_float=Decimal, strict=False)


def load_cases(folder, positions):
    for path in sorted(pathlib.Path(folder).glob("*.json")):
        for number, case in enumerate(loads(re.sub(r"(?m)^\s*//.*$", "", path.read_text()))["tests"]):
            if case.get("enabled") is False or number % 2 not in POSITIONS[positions]:
                continue
            for data_format in case.get("format") or [""]:
                variant = loads(dumps(case).replace("{FORMAT}", data_format))
                variant["id"] = f"{path.stem}#{number}" + (f"/{data_format}" if data_format else "")
                yield variant


def unscaled(value, scale):
    number = int(Decimal(str(value)).scaleb(scale))
    return number.to_bytes(number.bit_length() // 8 + 1, signed=True)


def as_text(value):
    return value if isinstance(value, str) else dumps(value)
