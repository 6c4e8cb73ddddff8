"""Reading subjects and their versions, for listings and as the state of a change."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final

from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, State
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.client.names import near_names
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, NotFound, OperationFailed
from logctl.schemas.registry_client import PathNotServed, RegisteredVersion, SchemaRegistryClient
from logctl.services.registry.admin.connection import registry_of

SUBJECT: Final = "subject"
LIVE: Final = "live"
DELETED: Final = "deleted"

ReportProgress = Callable[[str], None]
VersionKey = tuple[str, int]


@contextmanager
def renewing_progress(session: Session) -> Iterator[ReportProgress]:
    """For reads that grow with the registry: the timeout is the longest time without progress."""
    with session.front_end.progress() as show:

        def report(line: str) -> None:
            session.deadline.renew()
            show(line)

        yield report


def version_states(registry: SchemaRegistryClient, subject: str) -> dict[int, str]:
    """LIVE or DELETED for each stored version, oldest first."""
    stored = registry.versions(subject, deleted=True)
    live = set(registry.versions(subject)) if stored else set()
    return {version: LIVE if version in live else DELETED for version in sorted({*stored, *live})}


def prefetched(
    registry: SchemaRegistryClient, report: ReportProgress, *, deleted: bool
) -> dict[VersionKey, RegisteredVersion]:
    """The versions that the registry returns in bulk; none where it lacks that path or does not permit it."""
    found: dict[VersionKey, RegisteredVersion] = {}
    try:
        for page in registry.pages(deleted=deleted):
            found.update({(entry.subject, entry.version): entry for entry in page})
            report(f"{len(found):,} schema versions read")
    except AccessDenied:
        return {}
    return found


def versions_by_subject(
    registry: SchemaRegistryClient, report: ReportProgress, *, deleted: bool, wanted: Callable[[str], bool] = bool
) -> dict[str, list[RegisteredVersion]]:
    """The wanted subjects by name, each with its versions, oldest first."""
    found: dict[str, list[RegisteredVersion]] = {
        name: [] for name in registry.subjects(deleted=deleted) if wanted(name)
    }
    for (subject, _), entry in sorted(prefetched(registry, report, deleted=deleted).items()) if found else ():
        if subject in found:
            found[subject].append(entry)
    for number, (subject, entries) in enumerate(found.items(), 1):
        if not entries:
            fetched = (
                registry.version(subject, v, deleted=deleted) for v in registry.versions(subject, deleted=deleted)
            )
            entries += filter(None, fetched)
            report(f"{number:,} of {len(found):,} subjects read")
    return {subject: entries for subject, entries in found.items() if entries}


def existing_version(registry: SchemaRegistryClient, subject: str, version: int) -> RegisteredVersion:
    """A numbered version may be soft-deleted; -1 is the latest live version. Raises OperationFailed."""
    found = registry.version(subject, version, deleted=version > 0)
    if found is not None:
        return found
    if states := version_states(registry, subject):
        what = f"no version {version}" if version > 0 else "only soft-deleted versions"
        hint = f"the versions of subject {subject} are {join_names(states, 20)}"
        raise OperationFailed(f"subject {subject} has {what}", hint)
    raise unknown_subject(registry, subject)


def unknown_subject(registry: SchemaRegistryClient, subject: str) -> OperationFailed:
    near = near_names(subject, registry.subjects())
    hint = f"did you mean the subject {' or '.join(near)}?" if near else f"{Command('schema list')} shows the subjects"
    return NotFound(f"subject {subject} does not exist", hint)


# -- states of changes -------------------------------------------------------------------------------------------------


def subject_state(registry: SchemaRegistryClient, subject: str) -> dict[str, Any]:
    """`latest` and `id` are those of the latest live version; `stored` includes soft-deleted versions."""
    states = version_states(registry, subject)
    live = [version for version, state in states.items() if state == LIVE]
    latest = registry.version(subject, live[-1]) if live else None
    return {
        "latest": latest and latest.version,
        "id": latest and latest.id,
        "versions": {str(version): state for version, state in states.items()},
        "stored": list(states),
    }


def observe_subjects(session: Session, names: tuple[str, ...]) -> ObservedStates:
    return observe_each(session, names, subject_state)


def observe_each(
    session: Session, names: tuple[str, ...], read: Callable[[SchemaRegistryClient, str], State]
) -> ObservedStates:
    """A refusal is a failure of its resource alone. Only the time for one resource counts against the deadline."""
    registry, seen = registry_of(session), ObservedStates({}, {})
    for name in names:
        began_s = time.monotonic()
        try:
            seen.states[name] = read(registry, name)
        except PathNotServed:
            raise
        except (AccessDenied, OperationFailed) as error:
            seen.failures[name] = error
        session.deadline.extend(time.monotonic() - began_s)
    return seen


def observed(snapshot: Snapshot, resource: Resource) -> Mapping[str, Any]:
    """Raises the observer's failure."""
    if resource not in snapshot.states:
        raise snapshot.failures[resource.name]
    return snapshot.states[resource] or {}
