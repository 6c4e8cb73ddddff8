"""Subjects, versions, differences and verdicts as front ends list them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, TypedDict

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, count, plain
from logctl.admin.listings.listing import Listing

_Format = Annotated[str, "AVRO, JSON or PROTOBUF"]


class ListedSubject(TypedDict):
    name: str
    format: _Format
    version: Annotated[int, "the subject's latest version that is not deleted, or else its latest soft-deleted version"]
    id: Annotated[int, "the id of the subject's latest schema"]
    versions: Annotated[list[int], "the subject's versions that are not deleted"]
    deleted_versions: Annotated[list[int] | None, "the subject's soft-deleted versions; null without --deleted"]


class ListedReference(TypedDict):
    name: str
    subject: str
    version: int


class ListedSchema(TypedDict):
    name: Annotated[str, "SUBJECT:VERSION, or the schema id if the schema was selected by id"]
    subject: Annotated[str | None, "the schema's subject; null for a schema that was selected by id"]
    version: int | None
    id: int
    format: _Format
    deleted: Annotated[bool | None, "whether the version is soft-deleted"]
    references: list[ListedReference]
    schema: Annotated[str, "the schema's text, as the registry returns it"]


class ListedDiffLine(TypedDict):
    name: Annotated[str, "one line of the unified diff of two schemas (the line's text, despite the field's name)"]


class ListedIncompatibility(TypedDict):
    name: Annotated[
        str, "path of the incompatible field in the schema; empty if the incompatibility is not attributed to a field"
    ]
    version: Annotated[
        int | None,
        "the earlier version that the schema is incompatible with; --against files count as versions 1, 2, ...",
    ]
    direction: Annotated[
        str | None, "BACKWARD: the new schema cannot read old data; FORWARD: the old schema cannot read new data"
    ]
    kind: Annotated[str | None, "Confluent Schema Registry's name for this kind of incompatibility"]
    message: str


class ListedHazard(TypedDict):
    name: Annotated[str, "path of the field in the schema; empty for the schema as a whole"]
    version: Annotated[int, "the newest earlier version whose values the new schema changes"]
    kind: Annotated[str, "such as DECIMAL_SCALE_CHANGED or NUMBER_REUSED"]
    message: str


class CheckSummary(TypedDict):
    level: str
    compatible: bool
    hazards: Annotated[list[ListedHazard], "changes that the compatibility rules allow, but that can corrupt values"]


class ListedRegistrySettings(TypedDict):
    name: Annotated[str, "the subject, or (global) for the whole registry"]
    subject: Annotated[str | None, "the subject that the settings apply to; null for the whole registry"]
    compatibility: Annotated[str | None, "the schema compatibility level in force, such as BACKWARD"]
    mode: Annotated[str | None, "the mode in force, such as READWRITE; null if the schema registry has no modes"]
    own: Annotated[
        list[str], "which of compatibility and mode are set on the subject (or registry) itself, not inherited"
    ]


class ListedExport(TypedDict):
    name: Annotated[str, "the folder that holds the schema export"]
    subjects: int
    versions: Annotated[int, "the number of exported schema versions, including soft-deleted versions"]
    deleted_versions: int


class ListedTopicProblem(TypedDict):
    name: Annotated[str, "what has the problem: the topic, a group, a subject, SUBJECT:VERSION, an id or an offset"]
    severity: Annotated[str, "error, for what the registry would not serve or accept; or warning"]
    kind: Annotated[str, "stable name of the problem, such as unparsable"]
    message: str
    hint: str


class TopicCheckSummary(TypedDict):
    topic: str
    subjects: int
    versions: int
    next_id: int


def _references(item: Mapping[str, Any]) -> str | None:
    return " ".join(f"{entry['name']}={entry['subject']}:{entry['version']}" for entry in item["references"]) or None


_FORMAT, _VERSION = plain("FORMAT", "format", spare=USEFUL), plain("VERSION", "version", number=True)
_ID = plain("ID", "id", number=True)

SUBJECTS = Listing(
    "subjects",
    ListedSubject,
    (
        plain("SUBJECT", "name"),
        _FORMAT,
        _VERSION._replace(title="LATEST"),
        _ID,
        Column("VERSIONS", lambda item: len(item["versions"]), number=True, spare=USEFUL),
        plain("LIVE", "versions", wide=True),
        plain("DELETED", "deleted_versions", wide=True),
    ),
)
SCHEMAS = Listing(
    "schemas",
    ListedSchema,
    (
        plain("SCHEMA", "name"),
        plain("SUBJECT", "subject", wide=True),
        _VERSION._replace(wide=True),
        _ID,
        _FORMAT,
        plain("DELETED", "deleted"),
        Column("REFERENCES", _references, spare=DETAIL),
        plain("TEXT", "schema", wide=True, prose=True),
    ),
)
DIFF = Listing("lines", ListedDiffLine, (plain("LINE", "name"),))
CHECKED = Listing(
    "incompatibilities",
    ListedIncompatibility,
    (
        plain("FIELD", "name"),
        _VERSION,
        plain("DIRECTION", "direction", spare=USEFUL),
        plain("KIND", "kind", wide=True),
        Column("PROBLEM", lambda item: item["message"].removeprefix(f"{item['name']}: "), prose=True),
    ),
    also=CheckSummary,
)
SETTINGS = Listing(
    "settings",
    ListedRegistrySettings,
    (
        plain("SUBJECT", "name")._replace(value=lambda item: item["subject"]),
        plain("COMPATIBILITY", "compatibility"),
        plain("MODE", "mode"),
        plain("OWN", "own"),
    ),
)
TOPIC_PROBLEMS = Listing(
    "problems",
    ListedTopicProblem,
    (
        plain("SEVERITY", "severity"),
        plain("KIND", "kind", spare=DETAIL),
        plain("WHERE", "name"),
        Column("PROBLEM", lambda item: "; ".join(filter(None, (item["message"], item["hint"]))), prose=True),
    ),
    also=TopicCheckSummary,
)
EXPORTED = Listing(
    "exports",
    ListedExport,
    (
        plain("FOLDER", "name"),
        count("SUBJECTS", "subjects"),
        count("VERSIONS", "versions"),
        count("SOFT-DELETED", "deleted_versions"),
    ),
)
