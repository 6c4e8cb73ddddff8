"""Masks secrets in the messages, stack traces and offsets that a Connect worker reports.

Such a text is free, so no rule for harmless values applies. The masked values of the connector's settings are removed
from it. The values that config providers gave to the worker are unknown here, and are recognised only by their form.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final
from urllib.parse import unquote

from logctl.security.secrets import HIDDEN, Secret

REFERENCE: Final = re.compile(r"\$\{(?![^{}]*:[-=]|env:\w*[^\w}]|[A-Z0-9_]+:[^{}:]+\})[^{}:]+:[^{}]+\}")
"""To a config provider of the worker. A default, as in `${env:NAME:-text}` or `${NAME:text}`, may be a secret."""
_REFERENCE_AFTER_SCHEME: Final = re.compile(rf"(?:[A-Za-z]+ )?{REFERENCE.pattern}")
_WORDS: Final = (
    r"passw(?:or)?d|passphrase|pwd|secret|token|\bsig|signature|(?:api|access|account|private|secret)[._-]?key"
)
_QUOTED: Final = r"""\\"[^"]*\\"|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'"""
_EMBEDDED: Final = tuple(
    re.compile(pattern, re.IGNORECASE)
    for pattern in (
        r"-----BEGIN [A-Z ]*PRIVATE KEY-----((?s:.+?))(?:-----END|\Z)",
        r"://(?:[^\s:/@]*:(?!\d+(?:[/;,?\s]|$))(\S+)|(?:[^\s:/@]*:)?([^\s/@;?]+))@",
        r"jdbc:oracle:\w+:[^\s/@]+/(\S+)@",
        rf"(?:{_WORDS})\s*=\s*({re.escape(HIDDEN)}|{_QUOTED}|\$?\{{[^}}]*\}}|.+?(?=[&;][\w .-]+=|[\r\n]|\Z))",
        rf"""(?:{_WORDS})["']\s*:\s*({_QUOTED})""",
        r"""(?:authorization|cookie|(?:api|subscription)-key|-token)["']?\s*[:=]\s*+["']?+(?:(?:basic|bearer) +)?+"""
        rf"({_REFERENCE_AFTER_SCHEME.pattern}|.+)",
    )
)
_UNMISTAKABLE_LENGTH: Final = 12
"""A shorter secret is masked only as a word of its own: 'postgres' is also a part of class names."""


def masked_text(text: str, secrets: Iterable[Secret] = ()) -> str:
    """The text without these secrets, and without anything that has the form of an embedded password."""
    known = sorted((secret.reveal() for secret in secrets), key=len, reverse=True)
    if known:
        text = re.sub("|".join([re.escape(HIDDEN), *map(_as_pattern, known)]), HIDDEN, text)
    for pattern in _EMBEDDED:
        text = pattern.sub(_masked_match, text)
    return text


def embedded_secrets(value: str) -> set[str]:
    """The passwords that a URL, a connection string, a JAAS line or a header evidently has."""
    found = {_unquoted(match[match.lastindex or 0]) for pattern in _EMBEDDED for match in pattern.finditer(value)}
    return {text for text in (*found, *map(unquote, found)) if text and not REFERENCE.fullmatch(text)}


def parts_of(value: str) -> set[str]:
    """What a connector may cut out of a value and quote: what follows a name or a slash, as a whole and by words. A
    word of a few letters is left out, because any message may have it."""
    value = REFERENCE.sub(",", value)
    fields = re.findall(r"""[=:/]\s*["'{]?([^=:/?&;,|@"'}\r\n]+)(?=[/?&;,|@"'}\r\n]|=*\Z)""", value)
    words = [word for word in re.findall(r"[\w+%~.-]+", value) if len(word) >= 16 or not word.isalpha()]
    defaults = re.findall(r":[-=]([^{}]+)\}", value)
    found = {*fields, *words, *defaults, value.partition(":")[2]}
    return {text.strip() for text in (*found, *map(unquote, found)) if "//" not in text}


def unmistakable(secrets: Iterable[Secret]) -> list[Secret]:
    """The secrets that no name equals by chance."""
    return [secret for secret in secrets if len(secret.reveal()) >= _UNMISTAKABLE_LENGTH]


def _as_pattern(secret: str) -> str:
    escaped = re.escape(secret)
    return escaped if len(secret) >= _UNMISTAKABLE_LENGTH else rf"(?<![A-Za-z0-9]){escaped}(?![A-Za-z0-9])"


def _masked_match(match: re.Match[str]) -> str:
    group = match.lastindex or 0
    secret = _unquoted(match[group])
    if not secret or _REFERENCE_AFTER_SCHEME.fullmatch(secret):
        return match[0]
    start, end = (position - match.start() for position in match.span(group))
    return match[0][:start] + match[group].replace(secret, HIDDEN, 1) + match[0][end:]


def _unquoted(text: str) -> str:
    for opening, closing in (('\\"', '\\"'), ('"', '"'), ("'", "'"), ("{", "}")):
        if len(text) >= 2 * len(opening) and text.startswith(opening) and text.endswith(closing):
            return text[len(opening) : -len(closing)]
    return text
