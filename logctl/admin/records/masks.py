"""Masking rules: parts of records that must not be seen are replaced by *** before a record is searched, shown, copied
or exported.

    key, value           all of it
    header:NAME          the value of this header, in upper or lower case; NAME may be a shell pattern;
                         'a,b' and 'a|b' mask the header of that name, and also a and b
    value:$.card         a value in the JSON of the value, which Avro and Protobuf are decoded to; $..card: at any depth
    key:$.id             the same of the key

A key or value in which a rule cannot look for its place is masked whole: text that is not JSON, JSON that names a field
twice, an unknown schema, or more than a MiB. A string that quotes JSON with a field of a rule's last name, as the
payload of a dead letter does, is masked whole too. So is a header with running text that quotes a masked value, as the
exception of a dead letter can.

A path may name the branch of an Avro union, as
`record consume --decode` prints it, or leave it out. A Protobuf field matches by its name and by its JSON name. Names
match in any case, as in SQL, whose results have fields in upper case.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache
from typing import Any, Final

from logctl.admin.records.json_path import JsonPath, JsonPathStep
from logctl.admin.records.masked_record import MaskedRecord
from logctl.admin.records.record_fields import HEADER, KEY, VALUE, RecordField, parse_field
from logctl.admin.records.text import DecodedJson, MaskedPayload
from logctl.common.errors import UsageError
from logctl.common.patterns import is_pattern, matches_either_reading, refuse_regexes
from logctl.common.regex_spelling import looks_like_regex, must_be_regex
from logctl.wire.records import Record

MASK: Final = "***"
_SEARCHED_BYTES_MAX: Final = 1 << 20
_SHORTEST_QUOTE: Final = 3
"""A shorter value occurs in any text."""
_EVERY_VALUE: Final = JsonPathStep(None, deep=True)
_BRACKETED_STEP: Final = re.compile(r"""\[(?:'[^']*'|"[^"]*"|[^]]*)\]""")
_JOINED_RULE: Final = re.compile(r"[,|](header:|key:|value:|\$\.|(key|value)(,|$))")

Masked = Callable[[Record], Record]


def parse_masks(
    rules: Iterable[str],
    structure: Callable[[bytes], Any],
    described: Masked = lambda record: record,
    has_schema: Callable[[bytes], bool] = lambda data: False,
) -> Masked | None:
    """A function that masks a record; None without rules. `structure` answers the JSON of a key or value with numbers
    as they were written, and raises ValueError for what is none. `described` and `has_schema`: as in
    `PayloadDecoder`. Raises UsageError."""
    fields = [_field(rule) for rule in rules]
    if not fields:
        return None
    headers = {name for field in fields if field.part == HEADER for name in _header_patterns(field.header.lower())}
    key, value = (
        _rule([field for field in fields if field.part == part], structure, has_schema) for part in (KEY, VALUE)
    )

    @lru_cache(maxsize=1024)
    def is_masked(header: str) -> bool:
        return matches_either_reading(header.lower(), headers)

    def masked(record: Record) -> Record:
        record = described(record)
        shown_key, shown_value, kept = key(record.key), value(record.value), record.headers
        if kept:
            from logctl.schemas.codecs.id_headers import with_id_header

            for part, stored, shown in ((KEY, record.key, shown_key), (VALUE, record.value, shown_value)):
                kept = kept if shown is stored else with_id_header(kept, part, None)  # masked data has no schema
            texts = [data for _, data in kept if data and b" " in data]
            pairs = ((record.key, shown_key), (record.value, shown_value)) if texts else ()
            secrets = [text for stored, shown in pairs for text in _masked_texts(stored, shown, structure)]
            quoting = {data for data in texts if any(secret in data for secret in secrets)}
            kept = tuple((name, _hidden(data) if is_masked(name) or data in quoting else data) for name, data in kept)
        shown_record = record._replace(key=shown_key, value=shown_value, headers=kept)
        return shown_record if shown_record == record else MaskedRecord(*shown_record)

    return masked


def _masked_texts(stored: bytes | None, shown: bytes | None, structure: Callable[[bytes], Any]) -> set[bytes]:
    """Return the values that the masks have removed from a key or value, as an exception may quote them."""
    if stored is None or shown is None or shown is stored:
        return set()

    def values(data: bytes) -> set[str]:
        try:
            document = structure(data) if len(data) <= _SEARCHED_BYTES_MAX else None
        except ValueError, RecursionError:
            return {bytes(data).decode(errors="replace")}
        found = (holder[key] for holder, key in _EVERY_VALUE.places([document]))
        return {str(value) for value in found if not isinstance(value, dict | list | bool | None)}

    removed = (text for text in values(stored) - values(bytes(shown)) if len(text) >= _SHORTEST_QUOTE)
    return {spelling.encode(errors="replace") for text in removed for spelling in (text, json.dumps(text)[1:-1])}


def has_field_rules(rules: Iterable[str], part: str) -> bool:
    """Whether the rules mask single fields of the 'key' or the 'value', and not all of that part. Raises UsageError."""
    paths = [field.path for field in map(_field, rules) if field.part == part]
    return bool(paths) and all(path is not None and path.steps for path in paths)


def masked_paths(rules: Iterable[str], part: str) -> list[JsonPath]:
    """Return the paths of the fields that the rules mask in the 'key' or the 'value'. Raises UsageError."""
    return [field.path for field in map(_field, rules) if field.part == part and field.path is not None]


def _header_patterns(pattern: str) -> list[str]:
    """Return the pattern and, since it may be meant as a list, its items. The '*' of 'a|*' is no item."""
    return [pattern, *(item for item in re.split("[,|]", pattern) if item.strip("*"))]


def _field(rule: str) -> RecordField:
    try:
        field = parse_field(rule)
        if field.part == HEADER and _JOINED_RULE.search(field.header):
            raise UsageError("several rules are joined", "separate masking rules by blanks")
        if field.part == HEADER and must_be_regex(field.header):
            refuse_regexes([field.header])
        elif field.path is not None:
            _refuse_field_patterns(rule)
        return field
    except UsageError as error:
        raise UsageError(f"masking rule {rule!r}: {error.message}", error.hint) from None


def _refuse_field_patterns(rule: str) -> None:
    """A pattern in a JSON path would be taken for a field's name, and mask nothing. Raises UsageError."""
    for name in _BRACKETED_STEP.sub(".", rule).split(".")[1:]:
        if name != "*" and (is_pattern(name) or looks_like_regex(name) or name == "+" or name.endswith("\\")):
            raise UsageError(
                f"{name} looks like a pattern, but a JSON path names its fields exactly",
                f"give a rule for each field, separated by blanks; write ['{name}'] if the field has this name",
            )


def _hidden(data: bytes | None) -> bytes | None:
    return None if data is None else MASK.encode()


def _rule(
    fields: list[RecordField], structure: Callable[[bytes], Any], has_schema: Callable[[bytes], bool]
) -> Callable[[bytes | None], bytes | None]:
    """What the rules make of a key or value."""
    if not fields:
        return lambda data: data
    paths = [field.path for field in fields if field.path is not None and field.path.steps]
    if len(paths) < len(fields):
        return _hidden

    def in_part(data: bytes | None) -> bytes | None:
        if data is None:
            return None
        shown = _in_part(data, paths, structure)
        return MaskedPayload(shown) if shown is not data and has_schema(data) else shown

    return in_part


def _in_part(data: bytes, paths: list[JsonPath], structure: Callable[[bytes], Any]) -> bytes:
    if len(data) > _SEARCHED_BYTES_MAX:
        return MASK.encode()
    from logctl.common.files import exact_json

    try:
        if isinstance(data, DecodedJson):
            document, count = masked_fields(data.document, paths, data.is_avro_json)
        else:
            document, count = _replaced(structure(data), paths)
        return exact_json.compact(document).encode("utf-8", "backslashreplace") if count else data
    except ValueError, RecursionError, TypeError:
        return MASK.encode()


def masked_fields(document: Any, paths: Sequence[JsonPath], is_avro_json: bool) -> tuple[Any, int]:
    """Return a codec's document with masks at the paths, and the number of masks. Changes the document."""
    from logctl.schemas.codecs.codec import without_branch_names

    document, count = _replaced(document, paths)
    plain, more = _replaced(without_branch_names(document), paths)
    return _with_branch_names(plain, document, is_avro_json) if count + more else document, count + more


def _with_branch_names(plain: Any, named: Any, keeps_all: bool) -> Any:
    """Return the masked `plain` document with the names of union branches that `named` has. A union that holds a mask
    gets its name only with `keeps_all`."""
    from logctl.schemas.codecs.codec import NamedBranch

    if isinstance(named, NamedBranch):
        [(name, value)] = named.items()
        inner = _with_branch_names(plain, value, keeps_all)
        return NamedBranch({name: inner}) if keeps_all or not _has_mask(plain) else inner
    if isinstance(plain, dict):
        return {name: _with_branch_names(value, named[name], keeps_all) for name, value in plain.items()}
    if isinstance(plain, list):
        return [_with_branch_names(item, other, keeps_all) for item, other in zip(plain, named, strict=True)]
    return plain


def _has_mask(document: Any) -> bool:
    if isinstance(document, dict | list):
        return any(map(_has_mask, document.values() if isinstance(document, dict) else document))
    return document is MASK


def _replaced(document: Any, paths: Sequence[JsonPath]) -> tuple[Any, int]:
    from logctl.schemas.codecs.codec import ProtobufDocument

    count, aliases = 0, document.field_names if isinstance(document, ProtobufDocument) else None
    for path in paths:
        document, replaced = path.replaced(document, MASK, aliases)
        count += replaced
    if (quoted_field := _quoted_field(tuple(paths))) is not None:
        for holder, key in _EVERY_VALUE.places(document):
            if isinstance(text := holder[key], str) and '"' in text and quoted_field.search(text):
                holder[key], count = MASK, count + 1
    return document, count


@lru_cache(maxsize=16)
def _quoted_field(paths: tuple[JsonPath, ...]) -> re.Pattern[str] | None:
    """Return the pattern of the paths' last names as fields of JSON, which may be escaped further."""
    keys = ([step.key for step in path.steps if isinstance(step.key, str)] for path in paths)
    names = "|".join(re.escape(of_path[-1]) for of_path in keys if of_path)
    return re.compile(rf'"(?:{names})\\*" *:', re.IGNORECASE) if names else None
