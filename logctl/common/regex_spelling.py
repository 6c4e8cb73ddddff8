"""Recognises a regular expression that was written in place of a shell pattern, and spells it as shell patterns.

An expression is read as Apache Kafka and MirrorMaker read it: it matches a whole name, and commas separate
alternatives. An alternative with only one anchor is read as grep reads it, so '^a' means the names that start with 'a'.
"""

from __future__ import annotations

import re
from typing import Final

# The expressions are compiled on first use, because every command imports this module.
_SHELL_CLASS: Final = r"(\\.)|\[(?!\^[^]])!?\]?[^]]*\]"
_SIGN_OF_REGEX: Final = (
    r"^\^|\$$|\||\[\^|\(\?|\)[*?]|[.\0)]\+|\{\d+(,\d*)?\}|\\[-.*]|\\[dwsDWS](?![A-Za-z])|(^|[-_.(])\.\*"
)
"""Searched in a text whose character classes are replaced by NUL."""
_PROOF_OF_REGEX: Final = (
    r"^\^|\$$|\([^()|]*\|[^()]*\)|\[\^|\(\?[:!=<i]|[.\0)]\+|\\\.|\\d(?![A-Za-z])|\\[ws][+{]|(^|[-_.(|,])\.\*"
)
"""The signs that no sensible shell pattern has, even of names such as 'auth0|17', 'CORP\\sam' or 'app(eu)'."""
_CLASS_OR_OPERATOR: Final = r"\[!?\]?[^]]*\]|([|^$\\{()+,])"
_LIST_COMMA: Final = r"\s*,(?![^{]*\}|[^[]*\]|[^(]*\))\s*"
_TOKEN: Final = r"(?s)\\.|\[\^?(?:\\.|[^]\\])+\]|\(\?:|\{\d{1,3}(?:,\d{0,3})?\}|."
_CLASS_MEMBER: Final = r"[0-9]-[0-9]|[a-z]-[a-z]|[A-Z]-[A-Z]|\\[-.dw]|[A-Za-z0-9_.]|^-|-$"
_MEMBERS: Final = {r"\d": "0-9", r"\w": "A-Za-z0-9_", r"\.": ".", r"\-": "-"}
_REPETITIONS: Final = {"*": "{0,}", "+": "{1,}", "?": "{0,1}"}
_SPECIAL: Final = "*?[|^$\\{()+,"
_PATTERNS_MAX: Final = 32
_LENGTH_MAX: Final = 4096


class _NoSpelling(Exception):
    """The expression is invalid, or no short list of shell patterns selects the same names."""


def looks_like_regex(text: str) -> bool:
    """Whether the text has syntax that only a regular expression or a list of names needs. 'orders.*' has none."""
    return re.search(_SIGN_OF_REGEX, _without_classes(text)) is not None or len(_listed(text)) > 1


def must_be_regex(text: str) -> bool:
    """As `looks_like_regex`, for names that can have any character: 'team|*', 'CORP\\*' and 'a,b' can be meant so."""
    return looks_like_regex(text) and re.search(_PROOF_OF_REGEX, _without_classes(text)) is not None


def _without_classes(text: str) -> str:
    return re.sub(_SHELL_CLASS, lambda match: match[1] or "\0", text)


def literal_spelling(pattern: str) -> str | None:
    """Return the shell pattern with the same meaning that looks like no regular expression, or None."""
    spelling = re.sub(_CLASS_OR_OPERATOR, lambda match: f"[{match[1]}]" if match[1] else match[0], pattern)
    return None if looks_like_regex(spelling := with_literal_dots(spelling)) else spelling


def shell_spelling(expression: str) -> list[str] | None:
    """Return shell patterns that together select what the expression selects, or None if there are none."""
    items, patterns = _listed(expression), list[str]()
    try:
        for item in filter(None, items):
            is_shell = len(items) > 1 and ".*" not in item and not looks_like_regex(item)
            patterns += [item] if is_shell else _ExpressionReader(item).patterns()
    except _NoSpelling, RecursionError:
        return None
    return list(dict.fromkeys(filter(None, patterns))) or None


def with_literal_dots(pattern: str) -> str:
    """Return the shell pattern with the same meaning, spelt so that no '.*' suggests a regular expression."""
    return pattern.replace(".*", "[.]*")


def _listed(text: str) -> list[str]:
    """Split at commas, except in a name such as 'CN=app,OU=shop' or 'user=app,client-id=web'."""
    return [text] if "=" in text else re.split(_LIST_COMMA, text)


class _ExpressionReader:
    """Each method reads one construct, and returns the shell patterns of its alternatives."""

    def __init__(self, expression: str) -> None:
        if len(expression) > _LENGTH_MAX:
            raise _NoSpelling
        self._tokens: list[str] = ["", *reversed(re.findall(_TOKEN, expression))]

    def patterns(self) -> list[str]:
        patterns = self._anchored()
        while self._take("|"):
            patterns += self._anchored()
        if self._tokens[-1]:
            raise _NoSpelling
        return [with_literal_dots(re.sub(r"\*\*+", "*", pattern)) for pattern in patterns]

    def _take(self, token: str) -> bool:
        return self._tokens[-1] == token and bool(self._tokens.pop())

    def _anchored(self) -> list[str]:
        has_start, patterns, has_end = self._take("^"), self._sequence(), self._take("$")
        return ["*" * (has_end > has_start) + pattern + "*" * (has_start > has_end) for pattern in patterns]

    def _sequence(self) -> list[str]:
        patterns = [""]
        while self._tokens[-1] not in ("", "|", ")", "$"):
            patterns = _joined(patterns, self._repeated(self._atom()))
        return patterns

    def _atom(self) -> list[str]:
        token = self._tokens.pop()
        if token in ("(", "(?:"):
            patterns = self._sequence()
            while self._take("|"):
                patterns += self._sequence()
            if not self._take(")"):
                raise _NoSpelling
            return patterns
        if token == ".":
            return ["?"]
        if token in (r"\d", r"\w"):
            return [f"[{_MEMBERS[token]}]"]
        if token[0] == "[" and len(token) > 1:
            return [_character_class(token[1:-1])]
        is_escape = token[0] == "\\" and len(token) > 1
        if token[1].isalnum() if is_escape else token[0] in "*+?[{^\\":
            raise _NoSpelling
        return [f"[{token[-1]}]" if token[-1] in _SPECIAL else token[-1]]

    def _repeated(self, atom: list[str]) -> list[str]:
        token = _REPETITIONS.get(self._tokens[-1], self._tokens[-1])
        if not token.startswith("{") or token == "{":
            return atom
        self._tokens.pop()
        self._take("?")  # a lazy repetition selects the same names
        least, comma, most = token[1:-1].partition(",")
        if comma and not most:
            if atom != ["?"]:
                raise _NoSpelling
            return ["?" * int(least) + "*"]
        patterns, repeated = list[str](), [""]
        for count in range(int(most or least) + 1):
            repeated = _joined(repeated, atom) if count else repeated
            patterns += repeated if count >= int(least) else []
        return patterns


def _joined(heads: list[str], tails: list[str]) -> list[str]:
    patterns = [head + tail for head in heads for tail in tails]
    if len(patterns) > _PATTERNS_MAX or any(len(pattern) > _LENGTH_MAX for pattern in patterns):
        raise _NoSpelling
    return patterns


def _character_class(content: str) -> str:
    listed = content.removeprefix("^")
    tokens = re.findall(_CLASS_MEMBER, listed)
    if not tokens or "".join(tokens) != listed:
        raise _NoSpelling
    members = sorted(dict.fromkeys(_MEMBERS.get(token, token) for token in tokens), key="-".__eq__)
    return f"[{'!' * (listed != content)}{''.join(members)}]"
