"""Numbers the versions of a subject that has grown on both registries. Pure.

Between two waves of a migration, each registry can give a subject's next version number to a schema of its own. Records
name a schema by its id, so the source's schema keeps its id and becomes the subject's next version on the target.
A subject that only has the name of the source's subject is not continued: its versions remain conflicts.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from logctl.schemas.registry_client import RegisteredVersion, context_of
from logctl.services.registry.admin.export_folder import ExportedSubject

PLACEHOLDER_SUBJECT: Final = "_logctl_reserved_ids"
"""With this subject, a mirror keeps the new ids of two registries apart."""

NewNumbers = Mapping[tuple[str, int], int]
"""By the target's name of a subject and a version on the source, the different number of the version on the target."""


def is_placeholder(subject: str) -> bool:
    return subject == context_of(subject) + PLACEHOLDER_SUBJECT


def new_numbers(
    wanted: Sequence[RegisteredVersion], present: Sequence[RegisteredVersion], lowest_reserved: int | None
) -> NewNumbers:
    """Return the numbers that change. `wanted` and `present`: one subject's versions on the source and on the target.
    `lowest_reserved`: the lowest placeholder id of both registries; higher ids were assigned after a mirror's start."""
    present_ids = {entry.version: entry.id for entry in present}
    clashing = [entry for entry in wanted if present_ids.get(entry.version, entry.id) != entry.id]
    if not clashing:
        return {}
    highest_id = max(max(entry.id, present_ids[entry.version]) for entry in clashing)
    has_common_id = not {entry.id for entry in wanted}.isdisjoint(present_ids.values())
    if not has_common_id and (lowest_reserved is None or highest_id < lowest_reserved):
        return {}
    unmatched = [entry for entry in wanted if present_ids.get(entry.version) != entry.id]
    wanted_ids = {entry.version: entry.id for entry in wanted}
    spare: dict[int, list[int]] = {}
    for version, schema_id in present_ids.items():
        if wanted_ids.get(version) != schema_id:
            spare.setdefault(schema_id, []).append(version)
    numbers, last = {}, max(present_ids)
    for entry in unmatched:
        if spare.get(entry.id):
            number = spare[entry.id].pop(0)
        else:
            number = last = max(last + 1, entry.version)
        if number != entry.version:
            numbers[entry.subject, entry.version] = number
    return numbers


def renumbered(subject: ExportedSubject, numbers: NewNumbers) -> ExportedSubject:
    """Return the subject with the target's numbers in its versions and references."""

    def number(name: str, version: int) -> int:
        return numbers.get((name, version), version)

    def copy_of(entry: RegisteredVersion) -> RegisteredVersion:
        references = tuple(ref._replace(version=number(ref.subject, ref.version)) for ref in entry.source.references)
        source = entry.source._replace(references=references)
        return entry._replace(version=number(entry.subject, entry.version), source=source)

    versions = sorted(map(copy_of, subject.versions), key=lambda entry: entry.version)
    return subject._replace(versions=versions, deleted=frozenset(number(subject.name, v) for v in subject.deleted))


def renumbering_warnings(numbers: NewNumbers) -> list[str]:
    """Return a sentence for each subject."""
    changes: dict[str, list[str]] = {}
    for (subject, version), number in sorted(numbers.items()):
        changes.setdefault(subject, []).append(f"the source's version {version} is version {number} on the target")
    return [
        f"schema subject {subject} has grown on both registries: {', '.join(phrases)}, with the same id and without a "
        "check of compatibility; clients that use the subject's latest version may get another schema than before"
        for subject, phrases in changes.items()
    ]
