"""Confluent's REST API. A handler returns the JSON of its response; ROUTES has its path and query parameters."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Iterable
from enum import Enum
from typing import Any, Final, NamedTuple

from aiohttp import web

from logctl import __version__
from logctl.common.errors import LogctlError
from logctl.schemas.formats import SCHEMA_TYPES
from logctl.services.registry.model import decisions
from logctl.services.registry.model.data_contracts import properties_of, rules_of
from logctl.services.registry.model.errors import Code, RegistryError
from logctl.services.registry.model.records import Content, Version, encode_json
from logctl.services.registry.model.state import LATEST
from logctl.services.registry.server import arguments
from logctl.services.registry.server.arguments import flag, id_of, optional_subject, page, subject_of, version_of
from logctl.services.registry.server.registry import Registry

MEDIA_TYPE: Final = "application/vnd.schemaregistry.v1+json"
STATUS_PATH: Final = "/v1/logctl/status"
FORWARDED_BY: Final = "X-Logctl-Registry"
"""In a forwarded request: the identity of the sender's registry."""
_HEADERS: Final = {"Content-Type": MEDIA_TYPE}
_log: Final = logging.getLogger(__name__)

Handler = Callable[[web.Request], Awaitable[web.Response]]
Forward = Callable[[web.Request, Handler], Awaitable[web.Response]]
"""Has the writer answer a request: this instance with the handler, or another."""
FindProblem = Callable[[web.Request], Awaitable[LogctlError | None]]
"""Why a write to this instance would fail."""
Operation = Callable[[Registry, web.Request], Awaitable[Any]]


class RawText(str):
    """A response body that is not JSON-encoded."""


# -- schemas ---------------------------------------------------------------------------------------------------------


async def schema_by_id(registry: Registry, request: web.Request) -> Any:
    """The response names no subject and version, although Confluent's does: Python's client would cache the schema
    under these, without its id and in the requested format."""
    version = (await _with_id(registry, request))[-1]
    fields = {"guid": version.guid, **await _formatted(registry, request, version.content)}
    if request.query_string and flag(request, "fetchMaxId"):
        fields["maxId"] = registry.state.highest_id
    return fields


async def text_by_id(registry: Registry, request: web.Request) -> Any:
    return RawText((await schema_by_id(registry, request))["schema"])


async def _with_id(registry: Registry, request: web.Request) -> list[Version]:
    """An id never changes its schema, so only an unknown id needs the newest state. `subject` selects a context."""
    if request.query_string:
        arguments.without_context(request.query.get("subject", ""))
    schema_id = id_of(request)
    is_certain = schema_id in registry.state.by_id or await registry.store.refresh()
    if not is_certain and schema_id > registry.state.highest_id:  # clients retry after status 500, but not after 404
        message = f"Schema {schema_id} is unknown to this registry instance, which cannot read the schemas topic"
        raise RegistryError(Code.STORE_FAILED, message)
    return registry.state.with_id(schema_id)


async def subjects_by_id(registry: Registry, request: web.Request) -> Any:
    versions = _visible(request, await _with_id(registry, request))
    return page(request, sorted({version.subject for version in versions}))


async def versions_by_id(registry: Registry, request: web.Request) -> Any:
    pairs = sorted(version[:2] for version in _visible(request, await _with_id(registry, request)))
    return [{"subject": subject, "version": number} for subject, number in page(request, pairs)]


async def schema_by_guid(registry: Registry, request: web.Request) -> Any:
    guid = request.match_info["guid"].lower()
    return {"guid": guid, **await _formatted(registry, request, registry.state.with_guid(guid)[-1].content)}


async def ids_by_guid(registry: Registry, request: web.Request) -> Any:
    try:
        ids = {version.id for version in registry.state.with_guid(request.match_info["guid"])}
    except RegistryError:
        return []
    return [{"context": ".", "id": schema_id} for schema_id in sorted(ids)]


async def list_schemas(registry: Registry, request: web.Request) -> Any:
    deleted, first = flag(request, "deleted"), -1 if flag(request, "latestOnly") else 0
    subjects = _subjects_with_prefix(registry, request)
    versions = [version for subject in subjects for version in registry.state.versions(subject, deleted)[first:]]
    if rule_type := request.query.get("ruleType"):
        versions = [v for v in versions if any(rule.get("type") == rule_type for rule in rules_of(v.content.rule_set))]
    if flag(request, "aliases") and any(config.get("alias") for config in registry.state.configs.values()):
        raise RegistryError(Code.BAD_REQUEST, "The query parameter 'aliases' is not supported by this registry")
    return [await _described(registry, request, version) for version in page(request, versions)]


def _visible(request: web.Request, versions: Iterable[Version]) -> list[Version]:
    if flag(request, "deletedOnly", "deleted_only"):
        return [version for version in versions if version.deleted]
    deleted = flag(request, "deleted")
    return [version for version in versions if deleted or not version.deleted]


async def _formatted(registry: Registry, request: web.Request, content: Content) -> dict[str, Any]:
    fields = content.as_json()
    if request.query_string and arguments.wants_other_format(request, content):
        fields["schema"] = await registry.in_other_format(content)
    return fields


async def _described(registry: Registry, request: web.Request, version: Version) -> dict[str, Any]:
    fields = {"subject": version.subject, "version": version.version, "id": version.id, "guid": version.guid}
    deleted = {"deleted": True} if version.deleted else {}
    return {**fields, **await _formatted(registry, request, version.content), **deleted}


# -- subjects --------------------------------------------------------------------------------------------------------


async def list_subjects(registry: Registry, request: web.Request) -> Any:
    deleted, deleted_only = flag(request, "deleted"), flag(request, "deletedOnly", "deleted_only")
    subjects = _subjects_with_prefix(registry, request)
    if deleted_only or not deleted:
        versions = registry.state.subjects
        subjects = [name for name in subjects if all(v.deleted for v in versions[name].values()) == deleted_only]
    return page(request, subjects)


def _subjects_with_prefix(registry: Registry, request: web.Request) -> list[str]:
    prefix = arguments.without_context(request.query.get("subjectPrefix", ""))
    return sorted(subject for subject in registry.state.subjects if subject.startswith(prefix))


async def list_versions(registry: Registry, request: web.Request) -> Any:
    deleted = flag(request, "deleted", "deletedOnly", "deleted_only")
    versions = registry.state.existing_versions(subject_of(request), deleted)
    if flag(request, "deletedAsNegative"):
        versions = registry.state.versions(subject_of(request), deleted=True)
        return page(request, [-version.version if version.deleted else version.version for version in versions])
    return page(request, [version.version for version in _visible(request, versions)])


async def get_version(registry: Registry, request: web.Request) -> Any:
    version = registry.state.version(subject_of(request), version_of(request), flag(request, "deleted"))
    return await _described(registry, request, version)


async def get_version_text(registry: Registry, request: web.Request) -> Any:
    return RawText((await get_version(registry, request))["schema"])


async def referenced_by(registry: Registry, request: web.Request) -> Any:
    version = registry.state.version(subject_of(request), version_of(request), deleted=True)
    referrers = registry.state.referrers(version.subject, version.version, flag(request, "deleted"))
    return page(request, sorted({referrer.id for referrer in referrers}))


async def latest_with_metadata(registry: Registry, request: web.Request) -> Any:
    keys, values = request.query.getall("key", []), request.query.getall("value", [])
    if len(keys) != len(values):
        raise RegistryError(Code.BAD_REQUEST, "Each query parameter 'key' needs one query parameter 'value'")
    for version in reversed(registry.state.existing_versions(subject_of(request), flag(request, "deleted"))):
        properties = properties_of(version.content.metadata)
        if version.content.metadata is not None and [properties.get(key) for key in keys] == values:
            return await _described(registry, request, version)
    raise RegistryError(Code.SCHEMA_NOT_FOUND, "Schema not found")


async def look_up(registry: Registry, request: web.Request) -> Any:
    wanted, deleted = await arguments.registration_of(request), flag(request, "deleted")
    if wanted.content.text and not registry.state.versions(wanted.subject, deleted):
        await registry.require_parsable(wanted)  # an invalid schema is reported before the missing subject
    registry.state.existing_versions(wanted.subject, deleted)
    wanted = wanted._replace(id=None, version=None)
    version = await registry.find(wanted, flag(request, "normalize"), deleted) if wanted.content.text else None
    if version is None:
        raise RegistryError(Code.SCHEMA_NOT_FOUND, "Schema not found")
    return await _described(registry, request, version)


async def find_registered(registry: Registry, request: web.Request) -> Any:
    """Serializers register their schema at each start. That needs no writer, and no cluster."""
    wanted = await arguments.registration_of(request)
    await registry.store.refresh()
    wanted = decisions.with_schema(registry.state, wanted)
    arguments.wants_other_format(request, wanted.content)  # refuses a format before the write
    version = await registry.find(wanted, flag(request, "normalize"))
    return None if version is None else await _registered(registry, request, version)


async def register(registry: Registry, request: web.Request) -> Any:
    version = await registry.register(await arguments.registration_of(request), flag(request, "normalize"))
    return await _registered(registry, request, version)


async def _registered(registry: Registry, request: web.Request, version: Version) -> Any:
    """Clients cache a returned schema under its id and later expect it in the form that they sent, which for Protobuf
    is the serialized form. So the schema is returned only on request, or when it has metadata or rules."""
    if "format" in request.query or version.content.metadata or version.content.rule_set:
        return await _described(registry, request, version)
    return {"id": version.id, "version": version.version, "guid": version.guid}


async def delete_subject(registry: Registry, request: web.Request) -> Any:
    subject, permanent = subject_of(request), flag(request, "permanent")
    return await registry.write(lambda state: decisions.delete_subject(state, subject, permanent))


async def delete_version(registry: Registry, request: web.Request) -> Any:
    subject, number, permanent = subject_of(request), version_of(request), flag(request, "permanent")
    return await registry.write(lambda state: decisions.delete_version(state, subject, number, permanent))


# -- compatibility, config and mode ----------------------------------------------------------------------------------


async def check_compatibility(registry: Registry, request: web.Request) -> Any:
    """A subject without versions accepts any valid schema. Normalising does not change the result. With `verbose`, an
    invalid schema is incompatible."""
    wanted, verbose = await arguments.registration_of(request), flag(request, "verbose")
    earlier = registry.state.versions(wanted.subject)
    if "version" not in request.match_info:
        earlier = decisions.versions_to_check(registry.state, wanted.subject)
    elif (number := version_of(request)) == LATEST:
        earlier = earlier[-1:]
    elif not (earlier := [version for version in earlier if version.version == number]):
        raise RegistryError(Code.VERSION_NOT_FOUND, f"Version {number} not found in subject '{wanted.subject}'.")
    try:
        messages, unchecked = await registry.compare(wanted, earlier)
    except RegistryError as error:
        if error.code != Code.INVALID_SCHEMA or not verbose:
            raise
        messages, unchecked = [error.message], []
    result = {"is_compatible": not messages, **({"messages": messages} if verbose else {})}
    return result | ({"unchecked": unchecked} if unchecked else {})  # Java's client takes any message for a refusal


async def get_config(registry: Registry, request: web.Request) -> Any:
    subject, state = optional_subject(request), registry.state
    if subject is None or flag(request, "defaultToGlobal"):
        return state.config(subject)
    if subject not in state.configs:
        message = f"Subject '{subject}' does not have subject-level compatibility configured"
        raise RegistryError(Code.NO_SUBJECT_CONFIG, message)
    return state.configs[subject]


async def set_config(registry: Registry, request: web.Request) -> Any:
    subject, fields = optional_subject(request), await arguments.config_of(request)
    return await registry.write(lambda state: decisions.set_config(state, subject, fields))


async def delete_config(registry: Registry, request: web.Request) -> Any:
    subject = optional_subject(request)
    return await registry.write(lambda state: decisions.delete_config(state, subject))


async def get_mode(registry: Registry, request: web.Request) -> Any:
    subject, state = optional_subject(request), registry.state
    if subject is None or flag(request, "defaultToGlobal"):
        return {"mode": state.mode(subject)}
    if subject not in state.modes:
        raise RegistryError(Code.NO_SUBJECT_MODE, f"Subject '{subject}' does not have subject-level mode configured")
    return {"mode": state.modes[subject]}


async def set_mode(registry: Registry, request: web.Request) -> Any:
    subject, mode, force = optional_subject(request), await arguments.mode_of(request), flag(request, "force")
    return await registry.write(lambda state: decisions.set_mode(state, subject, mode, force))


async def delete_mode(registry: Registry, request: web.Request) -> Any:
    subject, recursive = optional_subject(request), flag(request, "recursive")
    return await registry.write(lambda state: decisions.delete_mode(state, subject, recursive))


# -- the server ------------------------------------------------------------------------------------------------------


async def list_contexts(registry: Registry, request: web.Request) -> Any:
    return page(request, ["."])


async def server_id(registry: Registry, request: web.Request) -> Any:
    clusters = {"kafka-cluster": registry.store.cluster_id, "schema-registry-cluster": "schema-registry"}
    return {"scope": {"path": [], "clusters": clusters}}


def _status(find_problem: FindProblem | None) -> Operation:
    async def operation(registry: Registry, request: web.Request) -> Any:
        problem = None if find_problem is None else await find_problem(request)
        fields: dict[str, Any] = {"cause": problem.message, "hint": problem.hint} if problem else {}
        if registry.id_warnings:
            fields["idConflicts"] = registry.id_warnings
        if flag(request, "fetchMaxId"):
            fields["maxId"] = registry.state.highest_id
        return {"writable": problem is None, **fields}

    return operation


def _constant(value: Any) -> Operation:
    async def operation(registry: Registry, request: web.Request) -> Any:
        return value

    return operation


class Needs(Enum):
    MEMORY = "the state as it is"
    NEWEST = "all writes that any instance has answered"
    WRITER = "the instance that is the writer"


class ApiRoute(NamedTuple):
    """`shortcut` is tried first, by the instance that the client has asked; it returns None to pass the request on.
    `parameters`: the query parameters that are served. `refused`: those that only Confluent's registry serves."""

    method: str
    path: str
    operation: Operation
    parameters: str = ""
    needs: Needs = Needs.NEWEST
    shortcut: Operation | None = None
    refused: str = ""


_SUBJECT: Final = "/subjects/{subject:[^/]+}"
_VERSION: Final = _SUBJECT + "/versions/{version}"
_PAGE: Final = "offset limit"
_LISTING: Final = f"deleted deletedOnly deleted_only {_PAGE}"

ROUTES: Final = (
    ApiRoute("GET", "/schemas/ids/{id}", schema_by_id, "subject format fetchMaxId", Needs.MEMORY, refused="findTags"),
    ApiRoute("GET", "/schemas/ids/{id}/schema", text_by_id, "subject format", Needs.MEMORY),
    ApiRoute("GET", "/schemas/ids/{id}/subjects", subjects_by_id, f"subject deleted {_PAGE}"),
    ApiRoute("GET", "/schemas/ids/{id}/versions", versions_by_id, f"subject deleted {_PAGE}"),
    ApiRoute("GET", "/schemas/guids/{guid}", schema_by_guid, "format"),
    ApiRoute("GET", "/schemas/guids/{guid}/ids", ids_by_guid),
    ApiRoute("GET", "/schemas/types", _constant(SCHEMA_TYPES), "", Needs.MEMORY),
    ApiRoute(
        "GET",
        "/schemas",
        list_schemas,
        f"subjectPrefix deleted latestOnly format ruleType aliases {_PAGE}",
        refused="resourceType associationType lifecycle",
    ),
    ApiRoute("GET", "/subjects", list_subjects, f"subjectPrefix {_LISTING}"),
    ApiRoute("POST", _SUBJECT, look_up, "normalize deleted format"),
    ApiRoute("DELETE", _SUBJECT, delete_subject, "permanent", Needs.WRITER),
    ApiRoute("GET", _SUBJECT + "/metadata", latest_with_metadata, "key value deleted format"),
    ApiRoute("GET", _SUBJECT + "/versions", list_versions, f"deletedAsNegative {_LISTING}"),
    ApiRoute("POST", _SUBJECT + "/versions", register, "normalize format", Needs.WRITER, find_registered),
    ApiRoute("GET", _VERSION, get_version, "deleted format", refused="findTags"),
    ApiRoute("DELETE", _VERSION, delete_version, "permanent", Needs.WRITER),
    ApiRoute("GET", _VERSION + "/schema", get_version_text, "deleted format"),
    ApiRoute("GET", _VERSION + "/referencedby", referenced_by, f"deleted {_PAGE}"),
    ApiRoute("POST", f"/compatibility{_SUBJECT}/versions", check_compatibility, "verbose normalize"),
    ApiRoute("POST", f"/compatibility{_VERSION}", check_compatibility, "verbose normalize"),
    *(
        route
        for subject in ("", "/{subject:[^/]+}")
        for route in (
            ApiRoute("GET", f"/config{subject}", get_config, "defaultToGlobal"),
            ApiRoute("PUT", f"/config{subject}", set_config, "", Needs.WRITER),
            ApiRoute("DELETE", f"/config{subject}", delete_config, "", Needs.WRITER),
            ApiRoute("GET", f"/mode{subject}", get_mode, "defaultToGlobal"),
            ApiRoute("PUT", f"/mode{subject}", set_mode, "force", Needs.WRITER),
            ApiRoute("DELETE", f"/mode{subject}", delete_mode, "recursive", Needs.WRITER),
        )
    ),
    ApiRoute("GET", "/contexts", list_contexts, _PAGE, Needs.MEMORY),
    ApiRoute("GET", "/v1/metadata/id", server_id, "", Needs.MEMORY),
    ApiRoute(
        "GET", "/v1/metadata/version", _constant({"version": __version__, "commitId": "logctl"}), "", Needs.MEMORY
    ),
    ApiRoute("GET", "/", _constant({}), "", Needs.MEMORY),
)


def application(
    registry: Registry, forward: Forward | None = None, find_problem: FindProblem | None = None
) -> web.Application:
    """Without `forward` this instance is the only one. Paths also match with a slash at the end."""
    app = web.Application(client_max_size=arguments.MAX_BODY_BYTES)
    for route in (*ROUTES, ApiRoute("GET", STATUS_PATH, _status(find_problem), "fetchMaxId", Needs.MEMORY)):
        for path in dict.fromkeys((route.path, route.path.rstrip("/") + "/")):
            app.router.add_route(route.method, path, _handler(registry, route, forward))
    app.router.add_route("*", "/{path:.*}", _no_route)
    return app


def _handler(registry: Registry, route: ApiRoute, forward: Forward | None) -> Handler:
    served, refused = frozenset(route.parameters.split()), frozenset(route.refused.split())

    async def locally(request: web.Request) -> web.Response:
        return _response(await route.operation(registry, request))

    async def handle(request: web.Request) -> web.Response:
        try:
            if request.query_string:
                request = arguments.with_known_query(request, served, refused)
            if route.needs is Needs.NEWEST:
                await registry.store.refresh()
            shortcut = None if route.shortcut is None or FORWARDED_BY in request.headers else route.shortcut
            if shortcut is not None and (result := await shortcut(registry, request)) is not None:
                return _response(result)
            if route.needs is Needs.WRITER and forward is not None:
                return await forward(request, locally)
            return await locally(request)
        except RegistryError as error:
            return error_response(error.status, error.code, error.message)
        except web.HTTPRequestEntityTooLarge:
            return error_response(413, 413, f"The request body exceeds the limit of {arguments.MAX_BODY_BYTES:,} bytes")
        except ConnectionError, web.RequestPayloadError:
            return error_response(400, 400, "The request body was not received completely")
        except Exception:
            _log.exception("%s %s failed", request.method, request.raw_path)
            return error_response(500, 500, "Internal error; see the schema registry's log")

    return handle


async def _no_route(request: web.Request) -> web.Response:
    routes = request.app.router.routes()
    others = [route.resource for route in routes if route.method != "*" and route.resource is not None]
    if allowed := {method for resource in others for method in (await resource.resolve(request))[1]}:
        response = error_response(405, 405, "HTTP 405 Method Not Allowed")
        response.headers["Allow"] = ", ".join(sorted(allowed))
        return response
    return error_response(404, 404, "HTTP 404 Not Found")


def _response(result: Any) -> web.Response:
    body = result.encode(errors="backslashreplace") if isinstance(result, RawText) else encode_json(result)
    return web.Response(body=body, headers=_HEADERS)


def error_response(status: int, code: int, message: str) -> web.Response:
    body = encode_json({"error_code": int(code), "message": message})
    return web.Response(status=status, body=body, headers=_HEADERS)
