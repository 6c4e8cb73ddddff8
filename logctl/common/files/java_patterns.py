"""Regular expressions as users of Apache Kafka write them (java.util.regex), translated for Python's `re`.

A construct that would mean something else in Python and has no translation here is refused. The package `regex` reads
more of the syntax, but with other meanings than Java: there \\w and \\p{Alnum} match letters of every script.
"""

from __future__ import annotations

import re
import sys
import unicodedata
from collections.abc import Iterator
from functools import cache
from itertools import groupby
from typing import Final

_TOKEN: Final = re.compile(
    r"\\Q(?P<quoted>.*?)(?:\\E|\Z)|\\[pP](?P<property>\{[^}]*\}|\w)|\\k<(?P<group>\w+)>|\\x\{(?P<code>\w+)\}"
    r"|\\0(?P<octal>[0-3]?[0-7]{1,2})|\\.|\(\?<(?=[A-Za-z])|\(\?[ims]*(?:-[ims]+)?\)|\[\^?\]?|&&|.",
    re.DOTALL,
)
_CLASSES: Final = {
    "Lower": "a-z", "Upper": "A-Z", "Alpha": "a-zA-Z", "Digit": "0-9", "Alnum": "a-zA-Z0-9", "XDigit": "0-9a-fA-F",
    "ASCII": r"\x00-\x7f", "Punct": r"!-/:-@\[-`{-~", "Graph": "!-~", "Print": " -~", "Blank": r" \t", "Space": r"\s",
    "Cntrl": r"\x00-\x1f\x7f",
}  # fmt: skip
_ESCAPES: Final = {
    r"\z": r"\Z",
    r"\Z": r"(?=\n?\Z)",
    r"\e": r"\x1b",
    r"\h": r"[ \t\xa0\u1680\u180e\u2000-\u200a\u202f\u205f\u3000]",
    r"\v": r"[\n-\r\x85\u2028\u2029]",
}

Tokens = Iterator[re.Match[str]]


@cache
def compile_java(pattern: str) -> re.Pattern[str]:
    """Raises re.error."""
    try:
        return re.compile(f"(?a){_group(_TOKEN.finditer(pattern), nested=False)}")
    except OverflowError, RecursionError:
        raise re.error("the pattern is too large") from None


def _group(tokens: Tokens, *, nested: bool) -> str:
    """Up to the closing parenthesis. A flag such as (?i) holds from there on, in later alternatives too."""
    text, flags = "", list[str]()
    for token in tokens:
        if token[0] == ")":
            if not nested:
                raise re.error("unbalanced parenthesis")
            return text + ")" * (len(flags) + 1)
        if token[0] in ("(", "(?<"):
            text += token[0].replace("<", "P<") + _group(tokens, nested=True)
        elif token[0].startswith("("):
            flags.append(f"{token[0][:-1]}:")
            text += flags[-1]
        elif token[0] == "|":
            text += ")" * len(flags) + "|" + "".join(flags)
        else:
            text += _class(token[0], tokens) if token[0].startswith("[") else _atom(token)
    return text + ")" * len(flags)


def _class(opening: str, tokens: Tokens) -> str:
    """A character class with its unions and intersections, which `re` lacks, as lookaheads for one character."""
    members, inner, conditions = r"\]" if opening.endswith("]") else "", list[str](), ""
    for token in tokens:
        if token[0] in ("]", "&&"):
            conditions += f"(?={'|'.join([*inner, f'[{members}]'] if members else inner)})"
            members, inner = "", []
            if token[0] == "]":
                return f"(?s:(?!{conditions}).)" if "^" in opening else f"(?s:{conditions}.)"
        elif token[0].startswith("["):
            inner.append(_class(token[0], tokens))
        elif (atom := _atom(token)).startswith("[") or atom.lower() in (r"\w", r"\d", r"\s"):
            inner.append(atom)
            inner += [f"[{members}]"] if members else []  # a dash behind a class begins no range
            members = ""
        else:
            members += re.escape(atom) if atom in ("^", "|", "~") else atom
    raise re.error("unterminated character set")


def _atom(token: re.Match[str]) -> str:
    if token["quoted"] is not None:
        return re.escape(token["quoted"])
    if token["property"]:
        return f"[{'^' * (token[0][1] == 'P')}{_members(token['property'].strip('{}'))}]"
    if token["group"]:
        return f"(?P={token['group']})"
    if token["code"]:
        return f"\\U{token['code'].zfill(8)}"
    if token["octal"]:
        return f"\\x{int(token['octal'], 8):02x}"
    return _ESCAPES.get(token[0], token[0])


@cache
def _members(name: str) -> str:
    """The characters of a POSIX class, or of a Unicode category such as Lu."""
    if name in _CLASSES:
        return _CLASSES[name]
    category = name.removeprefix("Is")
    codes = range(sys.maxunicode + 1 if 0 < len(category) <= 2 else 0)
    runs = groupby(codes, lambda code: unicodedata.category(chr(code)).startswith(category))
    ranges = [list(run) for is_member, run in runs if is_member]
    if not ranges:
        raise re.error(f"\\p{{{name}}} is not supported, only POSIX classes and Unicode categories are")
    return "".join(f"\\U{run[0]:08x}-\\U{run[-1]:08x}" for run in ranges)
