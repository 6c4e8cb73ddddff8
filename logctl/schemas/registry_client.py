"""The client of Confluent's Schema Registry API, for every registry that offers it.

A subject, version or id that does not exist is None or an empty list. A path that the registry lacks is a
`PathNotServed`. Confluent's error codes distinguish the two, so a wrong URL never looks like an empty registry.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from functools import cached_property
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, NamedTuple
from urllib.parse import quote, urlencode

from logctl.client.deadline import Backoff, Deadline
from logctl.common.errors import AccessDenied, DeadlineExceeded, NotFound, OperationFailed, UsageError

if TYPE_CHECKING:
    from logctl.security.http_json import JsonResponse, JsonService

LATEST: Final = "latest"
IMPORT: Final = "IMPORT"
READ_ONLY_MODES: Final = ("READONLY", "READONLY_OVERRIDE")

_MEDIA_TYPE: Final = "application/vnd.schemaregistry.v1+json"
_HEADERS: Final = {"Accept": f"{_MEDIA_TYPE}, application/json", "Content-Type": _MEDIA_TYPE}
_ABSENT: Final = (40401, 40402, 40403, 40404, 40406, 40408, 40409)
"""No such subject, version or schema; soft-deleted already; no level or mode of its own."""
_NO_LEADER: Final = (50003, 50004)
_WRITE_TIMED_OUT: Final = (50002, 502, 504)
_EXTRAS: Final = ("metadata", "ruleSet")
_PAGE_SIZE: Final = 1000
_MESSAGE_CHARACTERS: Final = 1000
_URL_HINT: Final = "check the schema registry URL; Apicurio serves the Confluent API below /apis/ccompat/v7"


class RegistryRefusal(OperationFailed):
    """An error response. `code`: Confluent's error code, or else the HTTP status."""

    code = 0


class NotRegistered(RegistryRefusal, NotFound):
    """The subject, version or schema does not exist."""


class PathNotServed(RegistryRefusal):
    """The registry lacks this part of the API."""


class SchemaReference(NamedTuple):
    """`name`: the Avro type, Protobuf import or JSON $ref. `version`: -1 is the latest."""

    name: str
    subject: str
    version: int = -1

    def __str__(self) -> str:
        return f"{self.name}={self.subject}:{LATEST if self.version < 0 else self.version}"


class SchemaSource(NamedTuple):
    """A schema as registries exchange it. `extras`: Confluent's metadata and rule set, which are passed on."""

    schema_type: str
    text: str
    references: tuple[SchemaReference, ...] = ()
    extras: Mapping[str, Any] = MappingProxyType({})

    def body(self) -> dict[str, Any]:
        references = [reference._asdict() for reference in self.references]
        return {"schemaType": self.schema_type, "schema": self.text, "references": references, **self.extras}

    @classmethod
    def from_body(cls, body: Mapping[str, Any]) -> SchemaSource:
        """Raises KeyError, TypeError or ValueError."""
        references = tuple(
            SchemaReference(_text(entry["name"]), _text(entry["subject"]), int(entry["version"]))
            for entry in body.get("references") or ()
        )
        extras = {name: body[name] for name in _EXTRAS if body.get(name)}
        return cls(_text(body.get("schemaType") or "AVRO"), _text(body["schema"]), references, extras)


class RegisteredVersion(NamedTuple):
    subject: str
    version: int
    id: int
    source: SchemaSource


class SchemaRegistryClient:
    """It belongs to the thread of its service. All requests share `deadline`, which long work renews.

    Methods raise RegistryRefusal, and the errors of `JsonService.call`. `deleted`: include soft-deleted versions.
    """

    def __init__(self, service: JsonService, deadline: Deadline) -> None:
        self.service = service
        self.deadline = deadline

    # -- subjects and schemas ------------------------------------------------------------------------------------------

    def subjects(self, *, deleted: bool = False) -> list[str]:
        return sorted(self._list(self._call("GET", "/subjects", deleted=deleted), str))

    def versions(self, subject: str, *, deleted: bool = False) -> list[int]:
        return sorted(self._list(self._find("GET", f"{_path(subject)}/versions", deleted=deleted), int))

    def version(
        self, subject: str, version: int | str = LATEST, *, deleted: bool = False, serialized: bool = False
    ) -> RegisteredVersion | None:
        """`serialized`: ask for Protobuf as a descriptor in base64; some registries return the text anyway."""
        path = f"{_path(subject)}/versions/{LATEST if version == -1 else version}"
        found = self._find("GET", path, deleted=deleted, format=serialized and "serialized")
        return None if found is None else self._registered(found)

    def schema(self, schema_id: int, *, subject: str = "", serialized: bool = False) -> SchemaSource | None:
        """The schema of an id; `subject` selects the context whose id it is."""
        path = f"/schemas/ids/{schema_id}"
        found = self._find("GET", path, subject=context_of(subject), format=serialized and "serialized")
        try:
            return None if found is None else SchemaSource.from_body(found)
        except AttributeError, KeyError, TypeError, ValueError:
            raise self._malformed() from None

    def guid(self, schema_id: int) -> str | None:
        """The guid of an id; None also from a registry without guids."""
        answer = self._find("GET", f"/schemas/ids/{schema_id}")
        return str(answer["guid"]) if isinstance(answer, dict) and answer.get("guid") else None

    def id_of_guid(self, guid: str) -> int | None:
        """The id that a guid has in the default context."""
        entries = self._list(self._find("GET", f"/schemas/guids/{guid}/ids"), dict)
        ids = [self._field(entry, "id", int) for entry in entries if entry.get("context") in (None, "", ".", ":.:")]
        return int(min(ids)) if ids else None

    def lookup(
        self, subject: str, source: SchemaSource, *, normalize: bool = False, deleted: bool = False
    ) -> RegisteredVersion | None:
        """The subject's version that has this schema."""
        found = self._find("POST", _path(subject), source.body(), normalize=normalize, deleted=deleted)
        return None if found is None else self._registered(found)

    def pages(self, *, deleted: bool = False) -> Iterator[list[RegisteredVersion]]:
        """The versions of all subjects, in few requests. No page where the registry lacks the path, and a concurrent
        deletion can hide a version: `subjects` and `versions` are authoritative."""
        return ([self._registered(entry) for entry in page] for page in self._pages(deleted=deleted))

    def aliases(self) -> Iterator[tuple[str, str]]:
        """Each alias with the subject that it stands for. Only Confluent's registry lists aliases."""
        for page in self._pages(aliases=True, latestOnly=True):
            self.deadline.renew()
            yield from ((alias, entry["subject"]) for entry in page for alias in self._list(entry.get("aliases"), str))

    def _pages(self, **query: object) -> Iterator[list[dict[str, Any]]]:
        seen: set[tuple[str, int]] = set()
        offset = 0
        while True:
            try:
                entries = self._list(self._call("GET", "/schemas", **query, offset=offset, limit=_PAGE_SIZE), dict)
            except PathNotServed:
                return
            keyed = {self._registered(entry)[:2]: entry for entry in entries}
            page = [entry for key, entry in keyed.items() if key not in seen]
            if not page:  # also from a registry that ignores the offset
                return
            seen.update(keyed)
            offset += len(entries)
            yield page

    def highest_id(self, stored: RegisteredVersion | None) -> int | None:
        """The highest id that the registry has given in the context of a stored version, also to a permanently deleted
        schema; None if the registry does not report it. Only logctl's reports it without a stored version."""
        with suppress(AccessDenied, OperationFailed):
            if stored is None:
                return int(self._field(self._call("GET", "/v1/logctl/status", fetchMaxId=True), "maxId", int))
            answer = self._call("GET", f"/schemas/ids/{stored.id}", subject=context_of(stored.subject), fetchMaxId=True)
            return int(self._field(answer, "maxId", int))
        return None

    def referring_ids(self, subject: str, version: int) -> list[int]:
        return self._list(self._find("GET", f"{_path(subject)}/versions/{version}/referencedby"), int)

    def objections(
        self, subject: str, source: SchemaSource, warn: Callable[[str], None], *, normalize: bool = False
    ) -> list[str] | None:
        """Why the registry would refuse the schema as incompatible. None: it has no version to compare with. `warn`
        gets what a logctl registry says it has not checked."""
        path = f"/compatibility{_path(subject)}/versions"
        try:
            found = self._find("POST", path, source.body(), verbose=True, normalize=normalize)
        except PathNotServed:
            found = self._find("POST", f"{path}/{LATEST}", source.body(), verbose=True, normalize=normalize)
        if found is None:
            return None
        is_compatible = self._field(found, "is_compatible", bool)
        for sentence in self._list(found.get("unchecked"), str):
            warn(sentence)
        if is_compatible:
            return []
        return self._list(found.get("messages"), str) or ["the schema registry gives no reason for the incompatibility"]

    def register(self, subject: str, source: SchemaSource, *, normalize: bool = False) -> int:
        """Returns the id."""
        found = self._call("POST", f"{_path(subject)}/versions", source.body(), normalize=normalize)
        return int(self._field(found, "id", int))

    def import_version(self, entry: RegisteredVersion) -> int:
        """Register with a given id and version, which needs the mode IMPORT. Returns the id."""
        body = {**entry.source.body(), "id": entry.id, "version": entry.version}
        return int(self._field(self._call("POST", f"{_path(entry.subject)}/versions", body), "id", int))

    def delete(self, subject: str, version: int | None = None, *, permanent: bool = False) -> None:
        """One version, or all. Permanent deletion needs a soft deletion first. Deleting again is no error."""
        self._find("DELETE", _path(subject) + ("" if version is None else f"/versions/{version}"), permanent=permanent)

    # -- levels and modes: the subject None is the whole registry ------------------------------------------------------

    def config(self, subject: str | None) -> dict[str, Any]:
        """The subject's own settings, among them `compatibilityLevel`."""
        found = self._find("GET", _path(subject, "/config"))
        if not isinstance(found, dict | None):
            raise self._malformed()
        return {name: value for name, value in (found or {}).items() if value is not None}

    def level(self, subject: str | None) -> str | None:
        """None for a subject without a level of its own."""
        level = self.config(subject).get("compatibilityLevel")
        return None if level is None else str(level)

    def effective_level(self, subject: str) -> str:
        return self.level(subject) or self.level(None) or "BACKWARD"

    def set_level(self, subject: str | None, level: str | None) -> None:
        """The API removes a level only together with the other settings, so those are written again."""
        if level is None:
            self.set_config(subject, self.other_config(subject), replace=True)
        else:
            self.set_config(subject, {"compatibility": level})

    def set_config(self, subject: str | None, config: Mapping[str, Any], *, replace: bool = False) -> None:
        """Write settings, with the level as `compatibility`. `replace` first removes all own settings."""
        if replace:
            self._find("DELETE", _path(subject, "/config"))
        if config:
            self._call("PUT", _path(subject, "/config"), dict(config))

    def other_config(self, subject: str | None) -> dict[str, Any]:
        """The subject's own settings besides the level, such as `normalize`."""
        return {name: value for name, value in self.config(subject).items() if name != "compatibilityLevel"}

    def restore_config(self, subject: str | None, earlier: Mapping[str, Any] | None) -> None:
        """Set those settings of an earlier `other_config` that the subject no longer has."""
        present = self.config(subject) if earlier else {}
        if missing := {name: value for name, value in (earlier or {}).items() if name not in present}:
            self._call("PUT", _path(subject, "/config"), missing)

    def mode(self, subject: str | None) -> str | None:
        """None for a subject without a mode of its own, and from a registry without modes."""
        try:
            found = self._find("GET", _path(subject, "/mode"))
        except PathNotServed:
            return None
        mode = None if found is None else str(self._field(found, "mode", str))
        return None if mode == "READWRITE" and self._has_fixed_mode else mode

    @cached_property
    def _has_fixed_mode(self) -> bool:
        """Whether modes can only be read. Karapace answers READWRITE for the registry and for each subject. Other
        registries name PUT as allowed, and are not probed."""
        with suppress(AccessDenied, OperationFailed):
            response = self.service.call("OPTIONS", "/mode", self.deadline, headers=_HEADERS, repeatable=True)
            return response.status == 405 and "PUT" not in response.allowed and not self.serves_mode_change(None)
        return False

    def serves_mode_change(self, subject: str | None) -> bool:
        """Writes nothing: the request names a mode that does not exist."""
        try:
            self.set_mode(subject, "PROBE")
        except RegistryRefusal as refusal:
            return not isinstance(refusal, PathNotServed)
        return True

    def set_mode(self, subject: str | None, mode: str | None, *, force: bool = False) -> None:
        """`force`: enter IMPORT although schemas exist."""
        if mode is None:
            self._find("DELETE", _path(subject, "/mode"))
        else:
            self._call("PUT", _path(subject, "/mode"), {"mode": mode}, force=force and mode == IMPORT)

    def is_logctl(self) -> bool:
        """Whether the registry is seen to be logctl's."""
        with suppress(OperationFailed, AccessDenied):
            return bool(self._field(self._call("GET", "/v1/metadata/version"), "commitId", str) == "logctl")
        return False

    def problems(self) -> tuple[OperationFailed | None, list[str]]:
        """Returns why a logctl registry cannot write, and a sentence for each id that it has seen given twice. Other
        registries have no such status."""
        try:
            status = self._call("GET", "/v1/logctl/status")
        except OperationFailed, AccessDenied:
            return None, []
        if not isinstance(status, dict):
            return None, []
        refusal = OperationFailed(str(status.get("cause")), str(status.get("hint") or ""))
        conflicts = status.get("idConflicts")
        sentences = list(map(str, conflicts)) if isinstance(conflicts, list) else []
        return refusal if status.get("writable") is False else None, sentences

    # -- requests ------------------------------------------------------------------------------------------------------

    def _find(self, method: str, path: str, body: Any = None, **query: object) -> Any:
        try:
            return self._call(method, path, body, **query)
        except RegistryRefusal as refusal:
            if refusal.code in _ABSENT:
                return None
            raise

    def _call(self, method: str, path: str, body: Any = None, **query: object) -> Any:
        """Every request of this API is idempotent, so a request is repeated while the registry elects its writer."""
        given = {name: "true" if value is True else value for name, value in query.items() if value}
        target = f"{path}?{urlencode(given)}" if given else path
        is_read = method == "GET" or path.startswith("/compatibility/") or (method, path.count("/")) == ("POST", 2)
        backoff = Backoff()
        while True:
            response = self.service.call(method, target, self.deadline, body, headers=_HEADERS, repeatable=is_read)
            if response.ok:
                return response.document
            if response.error_code in _NO_LEADER or response.status == 503:
                backoff.pause(self.deadline)
                if not self.deadline.expired:
                    continue
            if not is_read and response.error_code in (*_NO_LEADER, *_WRITE_TIMED_OUT):
                raise DeadlineExceeded(f"the schema registry did not confirm the change: {_reason(response)}")
            raise self._refusal(method, path, response)

    def _refusal(self, method: str, path: str, response: JsonResponse) -> RegistryRefusal:
        refusal: RegistryRefusal
        if response.status in (405, 501) or (response.status == 404 and response.error_code < 40400):
            message = f"the schema registry at {self.service.url} does not serve {method} {path}: {_reason(response)}"
            refusal = PathNotServed(message, "" if response.status == 405 and path.startswith("/mode") else _URL_HINT)
        else:
            kind = NotRegistered if response.status == 404 else RegistryRefusal
            refusal = kind(f"the schema registry refused the request: {_reason(response)}")
        refusal.code = response.error_code
        return refusal

    def _malformed(self) -> OperationFailed:
        return OperationFailed(f"the response from {self.service.url} is not that of a schema registry", _URL_HINT)

    def _list(self, found: Any, element: type) -> list[Any]:
        if found is not None and not (isinstance(found, list) and all(isinstance(entry, element) for entry in found)):
            raise self._malformed()
        return found or []

    def _field(self, found: Any, name: str, kind: type) -> Any:
        if not isinstance(found, dict) or not isinstance(found.get(name), kind):
            raise self._malformed()
        return found[name]

    def _registered(self, found: Any) -> RegisteredVersion:
        try:
            source = SchemaSource.from_body(found)
            return RegisteredVersion(_text(found["subject"]), int(found["version"]), int(found["id"]), source)
        except AttributeError, KeyError, TypeError, ValueError:
            raise self._malformed() from None


def context_of(subject: str) -> str:
    """':.team:orders' -> ':.team:'. Each of Confluent's contexts has its own ids; the default context is ''."""
    end = subject.find(":", 2)
    return subject[: end + 1] if subject.startswith(":.") and end > 0 else ""


def check_subject(subject: str) -> None:
    """Raises UsageError for a name that no URL can hold."""
    if not subject:
        raise UsageError("the name of the schema subject is empty")
    if any("\ud800" <= character <= "\udfff" for character in subject):
        raise UsageError(f"the subject name {subject!r} is not valid UTF-8")


def _path(subject: str | None, root: str = "/subjects") -> str:
    if subject is None:
        return root
    check_subject(subject)
    segment = quote(subject, safe="")
    return f"{root}/{segment if segment.strip('.') else segment.replace('.', '%2E')}"


def _reason(response: JsonResponse) -> str:
    message = response.message
    shown = message if len(message) <= _MESSAGE_CHARACTERS else f"{message[:_MESSAGE_CHARACTERS]}..."
    return shown if response.error_code == response.status else f"{shown} (error {response.error_code})"


def _text(value: object) -> str:
    if not isinstance(value, str):
        raise TypeError(f"{value!r} is not a string")
    return value
