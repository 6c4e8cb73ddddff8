"""Checks subschemas against the metaschema, and repairs them in place so that the rules and the validator can use them.

A keyword that Confluent's parsers accept gives a warning and keeps the meaning that it has there. Any other invalid
keyword is a fault, and is removed.
"""

from __future__ import annotations

from collections.abc import Container
from typing import Any, Final, NamedTuple

from logctl.schemas.json_schema.drafts import JsonDraft, draft_of, invalid_at, is_schema, pointer_below
from logctl.schemas.json_text import quoted
from logctl.schemas.remarks import SchemaRemarks
from logctl.schemas.schema import shortened

MAX_SUBSCHEMAS: Final = 20_000
MAX_ID_LENGTH: Final = 4096

_UNREAD: Final = {"examples", "$comment", "contentEncoding", "contentMediaType", "contentSchema", "$schema"}
_UNREAD_SINCE_2019: Final = {"$id", "$anchor", "dependencies", "minContains", "maxContains"}
_COUNTS: Final = {f"{end}{noun}" for end in ("min", "max") for noun in ("Length", "Items", "Properties")}


class _Fault(NamedTuple):
    owner: int | None
    """The id of the subschema, if the fault counts only when that subschema applies to a value."""
    key: str
    message: str


class SchemaRepairs:
    def __init__(self, remarks: SchemaRemarks) -> None:
        self.checked: set[int] = set()
        """The ids of the subschemas."""
        self._remarks = remarks
        self._faults: list[_Fault] = []

    def check_tree(self, schema: Any, pointer: str, draft: JsonDraft, id_length: int = 0) -> None:
        """Checks a schema and its subschemas. Raises InvalidSchema for what is no schema or exceeds a limit."""
        if not is_schema(schema):
            raise invalid_at(pointer, f"a JSON schema must be an object or a boolean, not {quoted(schema)}")
        self.checked.add(id(schema))
        if isinstance(schema, dict):
            for keyword in list(schema):
                if problem := draft.problem(keyword, schema):
                    self._repair(schema, keyword, draft, pointer_below(pointer, keyword), problem)
            ids = [str(schema.get(keyword, "")) for keyword in ("$id", "id")]
            id_length += sum(len(text) for text in ids if not text.startswith("#"))
        if id_length > MAX_ID_LENGTH:
            ids_named = "the $id values of this subschema and its enclosing schemas"
            raise invalid_at(pointer, f"{ids_named} together exceed {MAX_ID_LENGTH} characters")
        if len(self.checked) > MAX_SUBSCHEMAS:
            raise invalid_at(pointer, f"the schema has more than {MAX_SUBSCHEMAS} subschemas")
        for keyword, key, inner in draft.subschemas(schema):
            if id(inner) not in self.checked:
                self.check_tree(inner, short_pointer(pointer, keyword, key), draft_of(inner, draft), id_length)

    def warn(self, pointer: str, problem: str) -> None:
        self._remarks.warn(invalid_at(pointer, problem).message)

    def fault(self, schema: Any, draft: JsonDraft, pointer: str, problem: str) -> None:
        """Up to draft 7, Confluent's parser reads only the definitions that are used."""
        owner = id(schema) if draft.ignores_siblings_of_ref else None
        self._faults.append(_Fault(owner, f"{pointer} {problem}", invalid_at(pointer, problem).message))

    def report_faults(self, applied: Container[int]) -> None:
        """`applied`: the ids of the subschemas that the root leads to."""
        for owner, key, message in self._faults:
            if owner is None or owner in applied:
                self._remarks.fault(key, message)
            else:
                self._remarks.warn(f"{message}; this subschema is not used")

    def _repair(self, schema: dict[str, Any], keyword: str, draft: JsonDraft, pointer: str, problem: str) -> None:
        replacement, value = _replacement(schema, keyword, draft), schema[keyword]
        if replacement is None:
            self.fault(schema, draft, pointer, problem)
            replacement = _valid_part(keyword, value)
        else:
            self.warn(pointer, f"{problem}; other validators may refuse the schema")
        if keyword not in replacement:
            del schema[keyword]
        schema.update(replacement)


def short_pointer(pointer: str, keyword: str, key: str | int | None) -> str:
    pointer = pointer_below(pointer, keyword, key)
    return pointer if len(pointer) <= 300 else shortened(pointer, 290)


def _replacement(schema: dict[str, Any], keyword: str, draft: JsonDraft) -> dict[str, Any] | None:
    """Returns the keywords that mean what Confluent's parsers take an invalid keyword for; None if they refuse it."""
    value, is_old = schema[keyword], draft.ignores_siblings_of_ref
    if keyword == "definitions" and (is_old or not isinstance(value, dict)):
        return _valid_part(keyword, value)
    if keyword == "$id" and isinstance(value, str) and not draft.problem("$anchor", {"$anchor": value[1:]}):
        return {"$anchor": value[1:]}
    if _is_unread(schema, keyword, is_old):
        return {}
    if value == [] and keyword in ("type", "anyOf", "oneOf"):
        return {"type": []}
    if value == [] and keyword in ("allOf", "prefixItems", "required"):
        return {}
    if value == [] and keyword == "items" and draft.name != "2020-12":
        return {keyword: value}
    if keyword == "type" and isinstance(value, list) and all(isinstance(name, str) for name in value):
        distinct = {keyword: list(dict.fromkeys(value))}
        return None if draft.problem(keyword, distinct) else distinct
    if keyword.startswith("exclusiveM"):
        return {} if draft.name == "04" and isinstance(value, bool) else None
    if draft.name == "04" and keyword != "items" and not draft_of({}).problem(keyword, schema):
        return {keyword: value}
    return _number_replacement(keyword, value, is_old)


def _is_unread(schema: dict[str, Any], keyword: str, is_old: bool) -> bool:
    if keyword in _UNREAD:
        return True
    if is_old:
        return "$ref" in schema and keyword != "$ref"
    return keyword in _UNREAD_SINCE_2019 or (keyword in ("then", "else") and "if" not in schema)


def _number_replacement(keyword: str, value: Any, is_old: bool) -> dict[str, Any] | None:
    if isinstance(value, bool) or not isinstance(value, int | float) or not abs(value) < 2**63:
        return None
    if keyword in _COUNTS and not (is_old and isinstance(value, float)):
        return {keyword: int(value)}
    if keyword == "multipleOf" and (value or not is_old):
        return {keyword: abs(value)} if value else {}
    return None


def _valid_part(keyword: str, value: Any) -> dict[str, Any]:
    """Returns the keyword with those of its named members that are schemas, or nothing."""
    if keyword in ("definitions", "$defs", "properties") and isinstance(value, dict):
        return {keyword: {name: inner for name, inner in value.items() if is_schema(inner)}}
    return {}
