"""The schemas and settings of a loaded topic that this registry would not serve as another registry did."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final, NamedTuple

from logctl.schemas.schema import ambiguity_hint
from logctl.services.registry.model.decisions import MODES, UNSUPPORTED_CONFIG
from logctl.services.registry.model.errors import RegistryError
from logctl.services.registry.model.records import Content, Version
from logctl.services.registry.model.state import RegistryState
from logctl.services.registry.server import checks

ERROR: Final = "error"
WARNING: Final = "warning"


class TopicProblem(NamedTuple):
    name: str
    severity: str
    kind: str
    message: str
    hint: str = ""


def content_problems(state: RegistryState, report: Callable[[str], None]) -> Iterator[TopicProblem]:
    """Yields the problems of settings, versions and ids. Parses each distinct schema once."""
    yield from _of_settings(state)
    for number, (content, versions) in enumerate(state.by_content.items(), 1):
        yield from _of_schema(state, content, versions)
        report(f"{number:,} of {len(state.by_content):,} schemas parsed")
    for schema_id, versions in state.by_id.items():
        served = versions[-1]
        if others := [other for other in versions if not _is_same(state, other.content, served.content)]:
            message = f"the id belongs to different schemas: {', '.join(map(_name, [*others, served]))}"
            hint = f"logctl and Karapace serve the last of these, {_name(served)}, and Confluent's registry the first"
            yield TopicProblem(f"id {schema_id}", ERROR, "id-conflict", message, hint)


def _name(version: Version) -> str:
    return f"{version.subject}:{version.version}"


def _of_settings(state: RegistryState) -> Iterator[TopicProblem]:
    for subject, config in state.configs.items():
        if names := [name for name in UNSUPPORTED_CONFIG if config.get(name)]:
            message = f"the config sets {', '.join(names)}, which would stay stored, but would not be applied"
            yield TopicProblem(subject or "(global)", ERROR, "unsupported-setting", message)
    for subject, mode in state.modes.items():
        if mode not in MODES:
            message = f"the mode {mode} is not supported, and would refuse all changes"
            hint = "set another mode with `logctl schema mode`"
            yield TopicProblem(subject or "(global)", ERROR, "unsupported-setting", message, hint)
        elif mode == "READONLY_OVERRIDE" and subject is not None:
            message = f"the mode {mode} would act as READONLY, and cannot be set for a subject again"
            yield TopicProblem(subject, WARNING, "unsupported-setting", message)


def _of_schema(state: RegistryState, content: Content, versions: list[Version]) -> Iterator[TopicProblem]:
    names = [_name(version) for version in versions]
    effect = "the schema would be served as text, but no new version would be compared with it"
    try:
        source = checks.Resolver(state).source(content)
    except RegistryError as error:
        yield from (TopicProblem(name, ERROR, "missing-reference", error.message, effect) for name in names)
        return
    summary = checks.summary(source)
    if summary.error:
        yield from (TopicProblem(name, ERROR, "unparsable", summary.error, effect) for name in names)
    if summary.fault:
        hint = "the schema would be served and compared, and only this subject's new versions may keep the fault"
        yield from (TopicProblem(name, WARNING, "invalid-as-new", summary.fault, hint) for name in names)
    for version in versions:
        if summary.ambiguity and not version.deleted:
            hint = ambiguity_hint(version.subject, version.version)
            if referrers := state.referrers(version.subject, version.version):
                hint += f". Before that deletion, delete the versions that import it, such as {_name(referrers[0])}"
            yield TopicProblem(_name(version), WARNING, "ambiguous-index", summary.ambiguity, hint)


def _is_same(state: RegistryState, first: Content, second: Content) -> bool:
    """A registry may spell a schema differently when it writes a version again."""
    if first[:3] == second[:3] or (first.schema_type, first.references) != (second.schema_type, second.references):
        return first[:3] == second[:3]
    try:
        one, other = (checks.summary(checks.Resolver(state).source(content)) for content in (first, second))
    except RegistryError:
        return False
    return one.is_spelling_of(other)
