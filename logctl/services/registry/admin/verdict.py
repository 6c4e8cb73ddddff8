"""Whether a schema may follow earlier versions, with the fields that break readers.

At the subject's own level the registry decides, because it has the last word when the schema is registered; logctl's
rules name the fields. At a given level, and between files, logctl's rules decide.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Final, NamedTuple

from logctl.admin.listings.wording import counted, join_names
from logctl.common.errors import LogctlError, UsageError
from logctl.common.files.text import source_name
from logctl.schemas.compatibility import Incompatibility, incompatibilities
from logctl.schemas.formats import PROTOBUF, InvalidSchema, MissingLibrary, Schema, parse
from logctl.schemas.hazards import SchemaHazard, hazards
from logctl.schemas.registry_client import RegisteredVersion, RegistryRefusal, SchemaRegistryClient, SchemaSource
from logctl.schemas.registry_loader import MissingReference, SchemaLoader, missing_reference
from logctl.schemas.schema import ambiguity_hint
from logctl.services.registry.admin.schema_files import format_of, read_schema

_MAX_HAZARD_VERSIONS: Final = 200


class SchemaVerdict(NamedTuple):
    """`source`: with numbered references, and in canonical spelling if it could be parsed here. `registered`: the
    version that has this schema already. A problem that only the registry reports has the version 0. `ambiguity`:
    a warning about the registered version."""

    source: SchemaSource
    level: str
    problems: Sequence[Incompatibility] = ()
    latest: RegisteredVersion | None = None
    registered: RegisteredVersion | None = None
    warnings: Sequence[str] = ()
    hazards: Sequence[SchemaHazard] = ()
    ambiguity: str = ""


def with_numbered_references(registry: SchemaRegistryClient, source: SchemaSource) -> SchemaSource:
    """Raises MissingReference for a version that is not live."""
    references = []
    for reference in source.references:
        found = registry.version(reference.subject, reference.version)
        if found is None:
            raise missing_reference(reference)
        references.append(reference._replace(version=found.version))
    return source._replace(references=tuple(references))


def judge(
    registry: SchemaRegistryClient,
    subject: str,
    source: SchemaSource,
    origin: str,
    *,
    level: str | None = None,
    normalize: bool = False,
) -> SchemaVerdict:
    """`origin` names the schema in messages. Raises InvalidSchema, MissingReference, and the errors of the client."""
    source, loader = with_numbered_references(registry, source), SchemaLoader(registry)
    latest = registry.version(subject)
    verdict = SchemaVerdict(source, level or registry.effective_level(subject), latest=latest)
    try:
        schema = loader.parse(source)
        schema.require_valid(loader.parse(entry.source) for entry in [latest] if entry)
    except (InvalidSchema, MissingLibrary) as error:
        return _of_registry_alone(registry, subject, verdict, _in_file(origin, error), normalize, level)
    verdict = verdict._replace(source=source._replace(text=schema.text), warnings=_warnings(origin, schema))
    if latest is None:
        return _with_hazards(verdict, registry, loader, subject, schema)
    registered = registry.lookup(subject, source, normalize=normalize)
    verdict = verdict._replace(registered=registered, ambiguity=_ambiguity(loader, registered))
    if verdict.registered is None or verdict.registered.version != latest.version:
        verdict = _with_hazards(verdict, registry, loader, subject, schema)
    if level is not None:
        problems, unchecked = _local_problems(registry, loader, latest, level, schema)
        return verdict._replace(problems=problems, warnings=[*verdict.warnings, *unchecked])
    if verdict.registered is not None:
        return verdict
    warnings = list(verdict.warnings)
    objections = registry.objections(subject, source, warnings.append, normalize=normalize)
    verdict = verdict._replace(warnings=warnings)
    problems, _ = _local_problems(registry, loader, latest, verdict.level, schema)
    if objections:
        return verdict._replace(problems=problems or _as_problems(objections))
    lead = "the registry accepts the schema, but logctl's own compatibility check finds a problem"
    return verdict._replace(warnings=[*verdict.warnings, *(f"{lead}: {problem.message}" for problem in problems)])


def _ambiguity(loader: SchemaLoader, entry: RegisteredVersion | None) -> str:
    """Returns a warning if clients misread each other's records under the id of this version."""
    with suppress(InvalidSchema, MissingReference):
        if entry and entry.source.schema_type == PROTOBUF and (ambiguity := loader.parse(entry.source).ambiguity):
            hint = ambiguity_hint(entry.subject, entry.version)
            return f"version {entry.version} of subject {entry.subject}: {ambiguity}; {hint}"
    return ""


def _of_registry_alone(
    registry: SchemaRegistryClient,
    subject: str,
    verdict: SchemaVerdict,
    error: LogctlError,
    normalize: bool,
    level: str | None,
) -> SchemaVerdict:
    """For a schema that cannot be parsed here: another registry may accept more than logctl's parser."""
    if level is not None:
        raise error
    unchecked: list[str] = []
    try:
        objections = registry.objections(subject, verdict.source, unchecked.append, normalize=normalize)
        registered = registry.lookup(subject, verdict.source, normalize=normalize)
    except RegistryRefusal as refusal:
        raise (error if isinstance(error, InvalidSchema) else refusal) from None
    if isinstance(error, InvalidSchema) and objections != [] and registered is None:
        raise error
    problems = [] if registered else _as_problems(objections or ())
    warning = f"only the registry checked compatibility, because logctl cannot parse the schema: {error.message}"
    verdict = verdict._replace(problems=problems, registered=registered, warnings=[warning, *unchecked])
    if verdict.latest is None or registered is not None:
        return verdict
    return verdict._replace(hazards=[_not_compared(verdict.latest.version, "the new schema")])


def _with_hazards(
    verdict: SchemaVerdict, registry: SchemaRegistryClient, loader: SchemaLoader, subject: str, schema: Schema
) -> SchemaVerdict:
    """Return the verdict with the hazards against the stored versions; records outlive a soft deletion. A latest
    version that cannot be compared counts as a hazard, so that --strict does not pass unchecked."""
    latest = verdict.latest.version if verdict.latest else None
    numbers, earlier = sorted(registry.versions(subject, deleted=True), key=lambda number: number == latest), {}
    for number in numbers[-_MAX_HAZARD_VERSIONS:]:
        if (
            entry := verdict.latest if number == latest else registry.version(subject, number, deleted=True)
        ) is not None:
            with suppress(InvalidSchema, MissingLibrary, MissingReference):
                earlier[number] = loader.parse(entry.source)
        registry.deadline.renew()
    unchecked = [] if latest is None or latest in earlier else [_not_compared(latest, f"version {latest}")]
    if omitted := [str(number) for number in numbers if number not in earlier and number != latest]:
        warning = (
            f"changes that corrupt values were not looked for in {counted(len(omitted), 'version')} "
            f"({join_names(omitted, 5)}): logctl compares the latest {_MAX_HAZARD_VERSIONS} versions that it can parse"
        )
        verdict = verdict._replace(warnings=[*verdict.warnings, warning])
    return verdict._replace(hazards=[*unchecked, *hazards(schema, list(earlier.items()))])


def _not_compared(version: int, unparsed: str) -> SchemaHazard:
    message = f"changes that corrupt values were not looked for, because logctl cannot parse {unparsed}"
    return SchemaHazard(version, "NOT_COMPARED", "", message)


def _local_problems(
    registry: SchemaRegistryClient, loader: SchemaLoader, latest: RegisteredVersion, level: str, schema: Schema
) -> tuple[list[Incompatibility], list[str]]:
    """Returns the incompatibilities, and a warning for each version that could not be compared."""
    if level == "NONE":
        return [], []
    earlier, unchecked = [], []
    for number in registry.versions(latest.subject) if level.endswith("_TRANSITIVE") else [latest.version]:
        entry = latest if number == latest.version else registry.version(latest.subject, number)
        try:
            earlier += [] if entry is None else [(number, loader.parse(entry.source))]
        except (InvalidSchema, MissingLibrary, MissingReference) as error:
            unchecked.append(
                f"the schema was not compared with version {number}, which logctl cannot parse: {error.message}"
            )
        registry.deadline.renew()
    return incompatibilities(level, schema, earlier), unchecked


def _as_problems(objections: Sequence[str]) -> list[Incompatibility]:
    return [Incompatibility(0, "", "", "", objection) for objection in objections]


def judge_files(
    path: str, earlier: Sequence[str], format_name: str | None, references: Mapping[str, str], level: str
) -> SchemaVerdict:
    """The earlier files count as versions 1, 2, ... `references`: name -> file, each after those that it needs.
    Raises UsageError."""
    if [path, *earlier, *references.values()].count("-") > 1:
        hint = "read at most one schema from stdin, and give the other schemas as file paths"
        raise UsageError("'-' (stdin) is given for more than one schema file", hint)
    source = read_schema(path, format_name)
    imported: list[tuple[str, Schema]] = []
    for name, file in references.items():
        imported.append((name, _parsed(file, read_schema(file, source.schema_type), imported)))
    fallback = {file: None if format_of(file) else source.schema_type for file in earlier}
    schemas = [_parsed(file, read_schema(file, format_name or fallback[file]), imported) for file in earlier]
    schema, origin = _parsed(path, source, imported), source_name(path)
    try:
        schema.require_valid(schemas)
    except InvalidSchema as error:
        raise _in_file(origin, error) from None
    versions = list(enumerate(schemas, 1))
    problems = incompatibilities(level, schema, versions)
    return SchemaVerdict(source, level, problems, warnings=_warnings(origin, schema), hazards=hazards(schema, versions))


def _warnings(origin: str, schema: Schema) -> list[str]:
    return [f"{origin}: {warning}" for warning in (*schema.faults.values(), *schema.warnings)]


def _parsed(path: str, source: SchemaSource, references: Sequence[tuple[str, Schema]]) -> Schema:
    try:
        return parse(source.schema_type, source.text, references, existing=True)
    except InvalidSchema as error:
        raise _in_file(source_name(path), error) from None


def _in_file(origin: str, error: LogctlError) -> LogctlError:
    return InvalidSchema(f"{origin}: {error.message}", error.hint) if isinstance(error, InvalidSchema) else error
