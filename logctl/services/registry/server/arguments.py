"""Reads and checks the path, query and body of a request.

As in Confluent's registry, unknown query parameters and fields are ignored. Those that Confluent's registry carries out
and this registry does not are refused.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Mapping
from typing import Any, Final

from aiohttp import web

from logctl.schemas.compatibility import LEVELS
from logctl.schemas.schema import MAX_TEXT_BYTES
from logctl.services.registry.model.data_contracts import sorted_json
from logctl.services.registry.model.decisions import MODES, UNSUPPORTED_CONFIG, Registration
from logctl.services.registry.model.errors import Code, RegistryError
from logctl.services.registry.model.records import MAX_NUMBER, Content, decode_references, is_number
from logctl.services.registry.model.state import LATEST

MAX_BODY_BYTES: Final = 4 * 1024 * 1024
MAX_SUBJECT_LENGTH: Final = 1000
MAX_METADATA_NESTING: Final = 32
_DEFAULT_CONTEXT: Final = ":.:"
_MEDIA_TYPES: Final = (
    "application/vnd.schemaregistry.v1+json", "application/vnd.schemaregistry+json", "application/json",
    "application/octet-stream",
)  # fmt: skip
_TAG_FIELDS: Final = ("schemaTagsToAdd", "schemaTagsToRemove", "propagateSchemaTags")
_CONFIG_FIELDS: Final = (*UNSUPPORTED_CONFIG, "aliasForDeks")
_INTEGER: Final = re.compile(r"-?[0-9]{1,10}")
_ILLEGAL_IN_SUBJECT: Final = re.compile("[\x00-\x1f\x7f-\x9f\ud800-\udfff]")


def subject_of(request: web.Request) -> str:
    return subject_name(request.match_info["subject"])


def optional_subject(request: web.Request) -> str | None:
    """None for the global config or mode, which the default context's name also stands for."""
    return None if request.match_info.get("subject") in (None, _DEFAULT_CONTEXT) else subject_of(request)


def subject_name(text: str) -> str:
    name = without_context(text)
    if not 0 < len(name) <= MAX_SUBJECT_LENGTH or _ILLEGAL_IN_SUBJECT.search(name) or name in ("__GLOBAL", "__EMPTY"):
        rule = f"1 to {MAX_SUBJECT_LENGTH} characters without control characters, and is not __GLOBAL or __EMPTY"
        raise RegistryError(Code.INVALID_SUBJECT, f"The subject {text[:100]!r} is not valid: a subject has {rule}")
    return name


def without_context(text: str) -> str:
    """`:.:` is the default context, and `:*:` all contexts. There is no other."""
    name = text[3:] if text.startswith((_DEFAULT_CONTEXT, ":*:")) else text
    if name.startswith(":."):
        raise RegistryError(Code.INVALID_SUBJECT, f"{text[:100]!r} names a schema context; contexts are not supported")
    return name


def version_of(request: web.Request) -> int:
    text = request.match_info["version"]
    if text.lower() in ("latest", "-1"):
        return LATEST
    if _INTEGER.fullmatch(text) and 0 < int(text) <= MAX_NUMBER:
        return int(text)
    raise RegistryError(
        Code.INVALID_VERSION,
        f"The specified version '{text[:100]}' is not a valid version id. Allowed values are between [1, 2^31-1] and "
        'the string "latest"',
    )


def id_of(request: web.Request) -> int:
    text = request.match_info["id"]
    if not _INTEGER.fullmatch(text):
        raise RegistryError(Code.SCHEMA_NOT_FOUND, f"Schema {text[:100]} not found: a schema id has 1 to 10 digits")
    return int(text)


# -- the query -------------------------------------------------------------------------------------------------------


def with_known_query(request: web.Request, served: Collection[str], refused: Collection[str]) -> web.Request:
    """Returns the request without the query parameters that its route does not serve."""
    if all(name in served for name in request.query):
        return request
    for name, value in request.query.items():
        if name in refused and value:
            raise RegistryError(Code.BAD_REQUEST, f"The query parameter {name!r} is not supported by this registry")
    return request.clone(
        rel_url=request.rel_url.with_query([pair for pair in request.query.items() if pair[0] in served])
    )


def flag(request: web.Request, *names: str) -> bool:
    """Whether any of the parameters is true."""
    values = {name: request.query.get(name, "").lower() for name in names}
    for name, value in values.items():
        if value not in ("true", "false", ""):
            raise RegistryError(Code.BAD_REQUEST, f"The query parameter {name!r} must be true or false")
    return "true" in values.values()


def wants_other_format(request: web.Request, content: Content) -> bool:
    """Whether serialized Protobuf or resolved Avro is requested. A format leaves the other schema types as they are."""
    asked = content.schema_type, request.query.get("format", "").lower()
    if asked == ("PROTOBUF", "ignore_extensions"):
        raise RegistryError(Code.BAD_REQUEST, "format=ignore_extensions is not supported by this registry")
    return asked == ("PROTOBUF", "serialized") or (asked == ("AVRO", "resolved") and bool(content.references))


def page[Item](request: web.Request, items: list[Item]) -> list[Item]:
    """A limit below 1 means no limit."""
    offset, limit = request.query.get("offset", "0"), request.query.get("limit", "-1")
    if not (_INTEGER.fullmatch(offset) and _INTEGER.fullmatch(limit)) or int(offset) < 0:
        message = "The query parameters 'offset' and 'limit' must be whole numbers, and 'offset' must be at least 0"
        raise RegistryError(Code.BAD_REQUEST, message)
    return items[int(offset) :] if int(limit) < 1 else items[int(offset) : int(offset) + int(limit)]


# -- bodies ----------------------------------------------------------------------------------------------------------


async def registration_of(request: web.Request) -> Registration:
    """The text is empty if the request has no schema."""
    subject, body = subject_of(request), await _body(request, _TAG_FIELDS)
    body = {name: value for name, value in body.items() if value is not None}
    text, schema_type = body.get("schema", ""), body.get("schemaType") or "AVRO"
    if not isinstance(text, str) or not isinstance(schema_type, str):
        raise RegistryError(Code.INVALID_SCHEMA, "Invalid schema: the fields 'schema' and 'schemaType' must be strings")
    if len(text) > MAX_TEXT_BYTES:
        raise RegistryError(Code.SCHEMA_TOO_LARGE, f"The schema is larger than the limit of {MAX_TEXT_BYTES:,} bytes")
    text = "" if text.isspace() else text
    try:
        references = decode_references(body.get("references"))
    except ValueError as error:
        raise RegistryError(Code.INVALID_SCHEMA, f"Invalid schema: {error}") from None
    references = tuple(reference._replace(subject=subject_name(reference.subject)) for reference in references)
    content = Content(schema_type, text, references, _object_field(body, "metadata"), _object_field(body, "ruleSet"))
    schema_id, version = _number(body, "id", Code.UNPROCESSABLE), _number(body, "version", Code.INVALID_VERSION)
    return Registration(subject, content, (), schema_id, LATEST if body.get("version") == LATEST else version)


async def config_of(request: web.Request) -> dict[str, Any]:
    """The fields to store; None removes a field. A body that sets nothing is refused, since it is likely misspelt."""
    body, fields = await _body(request, _CONFIG_FIELDS), dict[str, Any]()
    if body.get("validateNewSchemas") is False:
        raise RegistryError(Code.UNPROCESSABLE, "The field 'validateNewSchemas' is not supported by this registry")
    if "normalize" in body:
        if not isinstance(body["normalize"], bool | None):
            raise RegistryError(Code.UNPROCESSABLE, "The field 'normalize' must be true or false")
        fields["normalize"] = body["normalize"]
    is_empty = body.keys().isdisjoint(("normalize", "validateNewSchemas", *_CONFIG_FIELDS))
    if is_empty or "compatibility" in body or "compatibilityLevel" in body:
        level = body.get("compatibility", body.get("compatibilityLevel", ""))
        if level is not None and (not isinstance(level, str) or level.upper() not in LEVELS):
            raise RegistryError(Code.INVALID_LEVEL, f"Invalid compatibility level. Valid values: {', '.join(LEVELS)}")
        fields["compatibilityLevel"] = level and level.upper()
    return fields


async def mode_of(request: web.Request) -> str | None:
    """None removes the mode."""
    mode = (await _body(request)).get("mode", "")
    if mode is not None and (not isinstance(mode, str) or mode.upper() not in MODES):
        raise RegistryError(Code.INVALID_MODE, f"Invalid schema registry mode. Valid values: {', '.join(MODES)}")
    return None if mode is None else mode.upper()


async def _body(request: web.Request, refused: Collection[str] = ()) -> dict[str, Any]:
    """The media type is checked because any web page can post a form to a local port."""
    if "Content-Type" not in request.headers or request.content_type not in _MEDIA_TYPES:
        raise RegistryError(Code.UNSUPPORTED_MEDIA_TYPE, f"Send the header Content-Type: {_MEDIA_TYPES[0]}")
    try:
        body = json.loads(await request.read(), parse_constant=_refuse_constant)
    except (ValueError, RecursionError) as error:
        raise RegistryError(Code.BAD_REQUEST, f"The request body is not valid JSON: {error}") from None
    if not isinstance(body, dict):
        raise RegistryError(Code.UNPROCESSABLE, "The request body must be a JSON object")
    for name in filter(body.get, refused):
        raise RegistryError(Code.UNPROCESSABLE, f"The field {name!r} is not supported by this registry")
    return body


def _refuse_constant(name: str) -> None:
    raise ValueError(f"{name} is not a JSON number")


def _number(body: Mapping[str, Any], name: str, code: Code) -> int | None:
    """Returns None for 0 and -1."""
    value = body.get(name, 0)
    if value != -1 and not is_number(value):
        raise RegistryError(code, f"The field {name!r} must be a whole number from 1 to {MAX_NUMBER}")
    return value if value > 0 else None


def _object_field(body: Mapping[str, Any], name: str) -> str | None:
    value = body.get(name)
    if value is not None and (not isinstance(value, dict) or _is_deeper(value, MAX_METADATA_NESTING)):
        message = f"Invalid schema: {name!r} must be a JSON object nested at most {MAX_METADATA_NESTING} levels deep"
        raise RegistryError(Code.INVALID_SCHEMA, message)
    return sorted_json(value)


def _is_deeper(value: object, levels: int) -> bool:
    if not isinstance(value, dict | list):
        return False
    children = value.values() if isinstance(value, dict) else value
    return levels == 0 or any(_is_deeper(child, levels - 1) for child in children)
