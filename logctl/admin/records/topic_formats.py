"""Keys and values that no schema describes, as text: numbers, and the records of internal topics.

The property logctl.format names the numbers of topics, as rules separated by blanks: `clicks:key=long`,
`sums-*:value=double`. A later rule takes the place of an earlier rule, and the format `string` cancels one.
"""

from __future__ import annotations

import json
from collections.abc import Iterable
from typing import Any, Final, NamedTuple

from logctl.admin.records.internal_topics import Fields, InternalReader
from logctl.admin.records.numbers import NUMBER_FORMATS, number_text
from logctl.admin.records.text import DecodedJson, DecodedNumber, Forms, Undecodable
from logctl.common.errors import UsageError
from logctl.common.patterns import matches, refuse_regexes
from logctl.wire.records import Record

FORMAT_PROPERTY: Final = "logctl.format"
_FORMATS: Final = ("string", *NUMBER_FORMATS)


def formats_of(topic: str, rules: Iterable[str]) -> Forms:
    """Return the formats that the rules of logctl.format give a topic. Raises UsageError for an invalid rule."""
    forms = Forms()
    for rule in rules:
        pattern, colon, choice = rule.rpartition(":")
        if not colon:
            raise UsageError(
                f"{FORMAT_PROPERTY}: the rule {rule!r} names no topic", "write a rule like clicks:key=long"
            )
        chosen = with_choices(forms, [choice])
        refuse_regexes([pattern], f"{FORMAT_PROPERTY}:", [topic])
        forms = chosen if matches(topic, [pattern]) else forms
    return forms


def with_choices(forms: Forms, choices: Iterable[str]) -> Forms:
    """Return the formats after choices such as 'key=long'. Raises UsageError."""
    for choice in choices:
        part, _, form = choice.partition("=")
        if part not in Forms._fields or form not in _FORMATS:
            hint = f"write key=FORMAT or value=FORMAT, with one of {', '.join(_FORMATS)}"
            raise UsageError(f"{choice!r} does not name the format of keys or values", hint)
        forms = forms._replace(**{part: form})
    return forms


def as_document(fields: Fields | None) -> DecodedJson | None:
    """Return the fields as JSON text that masking rules can search."""
    if fields is None:
        return None
    decoded = DecodedJson.of(json.dumps(fields, ensure_ascii=False, separators=(",", ":")).encode())
    decoded.document = fields
    return decoded


class TopicFormat(NamedTuple):
    """How the records of one topic become text. `internal`: the reader of an internal topic."""

    forms: Forms = Forms()
    internal: InternalReader | None = None

    @property
    def numbers(self) -> dict[str, str]:
        """The format of each part that is a number."""
        return {part: form for part, form in self.forms._asdict().items() if form in NUMBER_FORMATS}

    def decoded(self, record: Record) -> Record:
        """Return the record with its parts as text. A part that does not fit is `Undecodable`."""
        parts: dict[str, Any] = {part: _number(getattr(record, part), form) for part, form in self.numbers.items()}
        if parts or self.internal is None:
            return record._replace(**parts)
        try:
            key, value = self.internal(record)
        except ValueError as error:
            return record._replace(value=None if record.value is None else Undecodable.of(record.value, str(error)))
        return record._replace(key=as_document(key), value=as_document(value))


def _number(data: bytes | None, form: str) -> bytes | None:
    try:
        return None if data is None else DecodedNumber.of(number_text(data, form), form)
    except ValueError as error:
        return Undecodable.of(data or b"", str(error))
