"""Writes the versions that a registry lacks, with their ids and soft deletions, for an import or a mirror."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator, Sequence
from itertools import groupby

from logctl.common.errors import OperationFailed
from logctl.schemas.registry_client import IMPORT, RegisteredVersion, RegistryRefusal, SchemaRegistryClient
from logctl.services.registry.admin.import_plan import SubjectGap, import_order
from logctl.services.registry.admin.settings import MODE, import_mode

WriteStep = Generator[RegisteredVersion]


class VersionWriter:
    """Closes the `gaps`. A referenced version stays live until its referrers are registered. Other versions are
    soft-deleted at once, because a later version may have the same id."""

    def __init__(
        self, registry: SchemaRegistryClient, gaps: Sequence[SubjectGap], soft_delete: Callable[[str, int], object]
    ) -> None:
        self._registry = registry
        self._soft_delete = soft_delete
        self._gaps = {gap.subject.name: gap for gap in gaps}
        self._versions = [entry for gap in gaps for entry in gap.subject.versions]
        self._referenced = {(ref.subject, ref.version) for entry in self._versions for ref in entry.source.references}

    def steps(self) -> Iterator[tuple[str, WriteStep]]:
        """Yield each step with its subject. A step writes while it is iterated, and yields the versions that it adds,
        so a caller can skip the steps of a subject that has failed."""
        undeleted = {(name, version) for name, gap in self._gaps.items() for version in gap.undeleted}
        for name, version in sorted(undeleted - self._referenced):
            yield name, self._delete(name, version)
        missing = import_order([entry for gap in self._gaps.values() for entry in gap.missing])
        for name, entries in groupby(missing, lambda entry: entry.subject):
            yield name, self._add(self._gaps[name], list(entries))
        live = (undeleted | {(entry.subject, entry.version) for entry in missing}) & self._referenced
        for name, version, *_ in reversed(import_order(self._versions)):
            if (name, version) in live and version in self._gaps[name].subject.deleted:
                yield name, self._delete(name, version)

    def _delete(self, subject: str, version: int) -> WriteStep:
        self._soft_delete(subject, version)
        self._registry.deadline.renew()
        yield from ()

    def _add(self, gap: SubjectGap, entries: Sequence[RegisteredVersion]) -> WriteStep:
        registry, name = self._registry, gap.subject.name
        with import_mode(registry, name, gap.settings[MODE]):
            for entry in entries:
                self._register(entry)
                if entry.version in gap.subject.deleted and (name, entry.version) not in self._referenced:
                    self._soft_delete(name, entry.version)
                    registry.set_mode(name, IMPORT, force=True)  # some registries drop it with the last live version
                registry.deadline.renew()
                yield entry

    def _register(self, entry: RegisteredVersion) -> None:
        named = f"version {entry.version} of subject {entry.subject}"
        try:
            given = self._registry.import_version(entry)
        except RegistryRefusal as refusal:
            raise OperationFailed(f"{named} was not imported: {refusal.message}", refusal.hint) from None
        if given != entry.id:
            raise OperationFailed(f"the registry gave schema id {given} to {named}, but the export has id {entry.id}")
