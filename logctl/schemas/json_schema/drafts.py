"""The drafts of JSON Schema: which keywords hold subschemas, and the check against the metaschema."""

from __future__ import annotations

import json
import math
import re
from collections.abc import Iterator
from functools import cache, lru_cache
from typing import Any

import jsonschema
from jsonschema_specifications import REGISTRY as METASCHEMAS
from referencing import Registry, Specification
from referencing.jsonschema import specification_with

from logctl.schemas.json_text import quoted
from logctl.schemas.schema import InvalidSchema, shortened

_VALIDATORS = {
    "03": jsonschema.Draft3Validator,
    "04": jsonschema.Draft4Validator,
    "06": jsonschema.Draft6Validator,
    "07": jsonschema.Draft7Validator,
    "2019-09": jsonschema.Draft201909Validator,
    "2020-12": jsonschema.Draft202012Validator,
}
_DIALECT = re.compile(rf"https?://json-schema\.org/draft[-/]({'|'.join(_VALIDATORS)})/(hyper-)?schema#?")

_BY_NAME = {"properties", "patternProperties", "dependencies", "dependentSchemas", "definitions", "$defs"}
_LISTED = {"allOf", "anyOf", "oneOf", "prefixItems", "items", "extends", "type", "disallow"}
_SINGLE = {
    *("additionalProperties", "unevaluatedProperties", "propertyNames", "not", "if", "then", "else", "extends"),
    *("items", "additionalItems", "unevaluatedItems", "contains"),
}
_TEXTS = {"title", "description", "$comment", "$ref", "pattern", "format"}
_NAMES = {"$id", "id", "$anchor", "$dynamicAnchor"}
_PLAIN_NAME = re.compile(r"[A-Za-z][-\w.]*", re.ASCII)
_DEFINED = {keyword for uri in METASCHEMAS for keyword in METASCHEMAS.contents(uri).get("properties", ())}
_MAX_CACHED_LENGTH = 200


class JsonDraft:
    def __init__(self, name: str) -> None:
        self.name = name
        self.validator: Any = _VALIDATORS[name]
        self.ignores_siblings_of_ref = len(name) == 2
        self.keywords = set(self.validator.VALIDATORS) - {"format"}
        """Those that constrain a value."""
        self.keywords |= {"then", "else"} if "if" in self.keywords else set()
        self.keywords |= {"minContains", "maxContains"} if "dependentSchemas" in self.keywords else set()
        self.keywords |= {"exclusiveMinimum", "exclusiveMaximum"}
        self.containers = {"definitions"} if self.ignores_siblings_of_ref else {"definitions", "$defs"}
        self.metaschema = self.validator(self.validator.META_SCHEMA, registry=Registry())
        library = specification_with(self.validator.META_SCHEMA["$schema"])
        # The library's search for subresources fails on `dependencies` with both schemas and lists of names.
        self.specification: Specification[Any] = Specification(  # type: ignore[call-arg]
            name=library.name,
            id_of=library.id_of,
            subresources_of=lambda schema: [
                inner for _, _, inner in self.subschemas(schema) if isinstance(inner, dict)
            ],
            anchors_in=lambda _, schema: library.anchors_in(schema),
            maybe_in_subresource=library.maybe_in_subresource,
        )

    def subschemas(self, schema: Any) -> Iterator[tuple[str, str | int | None, Any]]:
        """Each direct subschema, after its keyword and its name or index below that keyword."""
        for keyword, value in schema.items() if isinstance(schema, dict) else ():
            if keyword in self.keywords or keyword in self.containers:
                yield from ((keyword, key, inner) for key, inner in _parts(keyword, value) if is_schema(inner))

    def problem(self, keyword: str, schema: dict[str, Any]) -> str:
        """Returns what the metaschema objects to in one keyword, without its subschemas; empty if nothing.

        The library takes about a millisecond for each subschema, so each keyword is checked alone and remembered.
        """
        value = schema[keyword]
        if keyword not in _DEFINED:
            return ""
        is_uri = keyword == "$ref" or (keyword == "id" and self.name == "04")  # which that metaschema does not check
        if is_uri and not isinstance(value, str):
            return f"{quoted(value)} is not of type 'string'"
        if keyword in self.keywords and keyword != "const" and isinstance(value, float) and not math.isfinite(value):
            return f"{quoted(value)} is not a finite number"
        text = json.dumps(self._sample(keyword, value, schema))
        return (_cached_problem if len(text) <= _MAX_CACHED_LENGTH else _problem)(self, text)

    def _sample(self, keyword: str, value: Any, schema: dict[str, Any]) -> dict[str, Any]:
        """A small schema that is valid if the keyword is."""
        if isinstance(value, str) and (keyword in _TEXTS or (keyword in _NAMES and _PLAIN_NAME.fullmatch(value))):
            value = "name"
        elif (type(value) is int and value > 0) or (type(value) is not bool and _is_bound(keyword, value)):
            value = 1
        elif keyword in ("enum", "examples") and isinstance(value, list):
            value = [0] if value else []
        elif keyword in ("default", "const"):
            value = 0
        elif keyword == "required":
            value = _short_names(value)
        elif keyword in self.keywords or keyword in self.containers:
            value = _without_subschemas(keyword, value)
        bound = keyword.removeprefix("exclusive").lower()
        return {keyword: value} | ({bound: 0} if bound != keyword and bound in schema else {})


@cache
def _draft(name: str) -> JsonDraft:
    return JsonDraft(name)


def draft_of(schema: Any, outer: JsonDraft | None = None) -> JsonDraft:
    """Without a known `$schema`, the outer schema's draft; at the top draft 7, as in Confluent's registry."""
    dialect = schema.get("$schema") if isinstance(schema, dict) else None
    found = _DIALECT.fullmatch(dialect) if isinstance(dialect, str) else None
    return _draft(found[1]) if found else outer or _draft("07")


def pointer_below(pointer: str, *keys: str | int | None) -> str:
    return pointer + "".join(f"/{str(key).replace('~', '~0').replace('/', '~1')}" for key in keys if key is not None)


def invalid_at(pointer: str, problem: str) -> InvalidSchema:
    return InvalidSchema(f"{shortened(pointer, 300)}: {problem}")


def is_schema(value: Any) -> bool:
    return isinstance(value, dict | bool)


def _parts(keyword: str, value: Any) -> list[tuple[Any, Any]]:
    if keyword in _BY_NAME:
        return list(value.items()) if isinstance(value, dict) else []
    if isinstance(value, list):
        return list(enumerate(value)) if keyword in _LISTED else []
    return [(None, value)] if keyword in _SINGLE else []


def _is_bound(keyword: str, value: Any) -> bool:
    return keyword.lower().endswith(("minimum", "maximum")) and isinstance(value, int | float)


def _short_names(value: Any) -> Any:
    """A list of names as one item, an invalid one if there is one. The library's `uniqueItems` is quadratic."""
    if not isinstance(value, list) or not value:
        return value
    return [next((name for name in value if not isinstance(name, str)), "name")]


def _without_subschemas(keyword: str, value: Any) -> Any:
    if keyword in (*_BY_NAME, "dependentRequired") and isinstance(value, dict):
        holds_schemas = keyword in _BY_NAME
        others = {name: inner for name, inner in value.items() if not (holds_schemas and isinstance(inner, dict))}
        return {name: _short_names(inner) for name, inner in others.items()}
    if keyword in _LISTED and isinstance(value, list):
        names = [inner for inner in value if isinstance(inner, str)]
        one_of_each: dict[type, Any] = {type(inner): {} if isinstance(inner, dict) else inner for inner in value}
        return names[:20] + [inner for kind, inner in one_of_each.items() if kind is not str]
    return {} if keyword in _SINGLE and isinstance(value, dict) else value


def _problem(draft: JsonDraft, text: str) -> str:
    error = next(draft.metaschema.iter_errors(json.loads(text)), None)
    if error is None:
        return ""
    while error.context:
        error = max(error.context, key=lambda alternative: len(alternative.absolute_path))
    inner = "".join(f"{key}: " for key in list(error.absolute_path)[1:])
    return shortened(inner + error.message, 300)


_cached_problem = lru_cache(maxsize=4096)(_problem)
