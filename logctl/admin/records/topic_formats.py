"""Keys and values that no schema describes, as text: numbers, MessagePack, CBOR, the results of the user's functions,
and the records of internal topics.

The property logctl.format names the formats of topics, as rules separated by blanks: `clicks:key=long`,
`events-*:value=msgpack`, `orders:value=schema:FILE`, `old:value=python:FILE.py:FUNCTION`. A later rule takes the place
of an earlier rule, and the format `string` cancels one. `reading.py` applies the formats that name schemas.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterable
from typing import Any, Final, NamedTuple

from logctl.admin.records.document_formats import DISPLAY, DOCUMENT_FORMATS, read_document
from logctl.admin.records.internal_topics import Fields, InternalReader
from logctl.admin.records.numbers import NUMBER_FORMATS, number_text
from logctl.admin.records.text import DecodedJson, DecodedNumber, Forms, Undecodable
from logctl.common.errors import UsageError
from logctl.common.patterns import matches, refuse_regexes
from logctl.wire.records import Record

FORMAT_PROPERTY: Final = "logctl.format"
BY_ID: Final = "schema"
"""The format of data that names its schema in the registry."""
FUNCTION_PREFIX: Final = "python:"
_FILE_PREFIX: Final = "schema:"
_FORMATS: Final = ("string", *NUMBER_FORMATS, *DOCUMENT_FORMATS, BY_ID)
_RULE: Final = re.compile(r"(.*?):((?:key|value)=.*|[^:]*)")
_OWN_FORMAT: Final = re.compile(r"(?:schema|python):.+")


def formats_of(topic: str, rules: Iterable[str]) -> Forms:
    """Return the formats that the rules of logctl.format give a topic. Raises UsageError for an invalid rule."""
    forms = Forms()
    for rule in rules:
        if not (parsed := _RULE.fullmatch(rule)) or rule.startswith(("key=", "value=")):
            raise UsageError(
                f"{FORMAT_PROPERTY}: the rule {rule!r} names no topic", "write a rule like clicks:key=long"
            )
        pattern, choice = parsed.groups()
        part, _, form = choice.partition("=")
        is_own = part in Forms._fields and _OWN_FORMAT.fullmatch(form)
        chosen = forms._replace(**{part: form}) if is_own else with_choices(forms, [choice])
        refuse_regexes([pattern], f"{FORMAT_PROPERTY}:", [topic])
        forms = chosen if matches(topic, [pattern]) else forms
    return forms


def with_choices(forms: Forms, choices: Iterable[str]) -> Forms:
    """Return the formats after choices such as 'key=long'. Raises UsageError."""
    for choice in choices:
        part, _, form = choice.partition("=")
        if part not in Forms._fields or form not in _FORMATS:
            hint = f"write key=FORMAT or value=FORMAT, with one of {', '.join(_FORMATS)}"
            hint += f"; {FORMAT_PROPERTY} also takes schema:FILE and python:FILE.py:FUNCTION"
            raise UsageError(f"{choice!r} does not name the format of keys or values", hint)
        forms = forms._replace(**{part: form})
    return forms


def schema_file_of(form: str) -> str | None:
    """Return the file of the format schema:FILE; None for another format."""
    return os.path.expanduser(form.removeprefix(_FILE_PREFIX)) if form.startswith(_FILE_PREFIX) else None


def as_document(fields: Fields | None) -> DecodedJson | None:
    """Return the fields as JSON text that masking rules can search."""
    return None if fields is None else _json_text(fields)


def _json_text(document: Any, form: str = "") -> DecodedJson:
    text = json.dumps(document, ensure_ascii=False, separators=(",", ":"))
    decoded = DecodedJson.of(text.encode("utf-8", "backslashreplace"))
    decoded.document, decoded.form = document, form
    return decoded


class TopicFormat(NamedTuple):
    """How the records of one topic become text. `internal`: the reader of an internal topic."""

    forms: Forms = Forms()
    internal: InternalReader | None = None

    @property
    def numbers(self) -> dict[str, str]:
        """The format of each part that is a number."""
        return {part: form for part, form in self.forms._asdict().items() if form in NUMBER_FORMATS}

    @property
    def converted(self) -> dict[str, str]:
        """The format of each part that `decoded` turns into text."""
        return {part: form for part, form in zip(Forms._fields, self.forms, strict=True) if is_converted(form)}

    def load(self) -> None:
        """Load the user's functions. Raises UsageError."""
        for form in self.forms:
            if form.startswith(FUNCTION_PREFIX):
                from logctl.admin.records.user_functions import user_function

                user_function(form.removeprefix(FUNCTION_PREFIX))

    def decoded(self, record: Record) -> Record:
        """Return the record with its parts as text. A part that does not fit is `Undecodable`."""
        parts: dict[str, Any] = {part: _as_text(getattr(record, part), form) for part, form in self.converted.items()}
        if parts or self.internal is None:
            return record._replace(**parts) if parts else record
        try:
            key, value = self.internal(record)
        except ValueError as error:
            return record._replace(value=None if record.value is None else Undecodable.of(record.value, str(error)))
        return record._replace(key=as_document(key), value=as_document(value))


def is_converted(form: str) -> bool:
    """Whether the format makes text of stored bytes, without a schema."""
    return form in NUMBER_FORMATS or form in DOCUMENT_FORMATS or form.startswith(FUNCTION_PREFIX)


def _as_text(data: bytes | None, form: str) -> bytes | None:
    if data is None:
        return None
    try:
        if form in NUMBER_FORMATS:
            return DecodedNumber.of(number_text(data, form), form)
        if form in DOCUMENT_FORMATS:
            plain = read_document(data, form)
            return _json_text(plain.document, form if plain.is_exact else DISPLAY)
        from logctl.admin.records.user_functions import function_document

        return _json_text(function_document(data, form.removeprefix(FUNCTION_PREFIX)), DISPLAY)
    except ValueError as error:
        return Undecodable.of(data, str(error))
