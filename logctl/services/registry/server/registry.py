"""The operations that need more than the state: they have schemas parsed by the workers, and write to the store."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any, Final

from logctl.services.registry.model import decisions
from logctl.services.registry.model.decisions import Registration, WriteDecision
from logctl.services.registry.model.errors import Code, RegistryError
from logctl.services.registry.model.records import Content, Reference, Version
from logctl.services.registry.model.state import RegistryState
from logctl.services.registry.server import checks
from logctl.services.registry.server.checks import Resolver, TextDigests, UnparsedSchema
from logctl.services.registry.server.store import RegistryStore
from logctl.services.registry.server.workers import Workers

_FORMS_PER_JOB: Final = 20
_MAX_SERIALIZED: Final = 1000


class Registry:
    """In the methods, `request.content` is the schema as the client sent it. `lookup_workers` serialize stored
    schemas, so that a lookup never waits for checks."""

    def __init__(self, store: RegistryStore, workers: Workers, lookup_workers: Workers) -> None:
        self.store = store
        self._workers = workers
        self._lookup_workers = lookup_workers
        self._write_lock = asyncio.Lock()
        self._forms: dict[Content, TextDigests | None] = {}
        self._serialized: dict[Content, str] = {}
        self._cached_for = (store.state, 0)

    @property
    def state(self) -> RegistryState:
        return self.store.state

    async def write(self, decide: Callable[[RegistryState], WriteDecision]) -> Any:
        async with self._write_lock:
            await self.store.begin()
            return await self._store(decide(self.state))

    async def register(self, request: Registration, normalize: bool) -> Version:
        async with self._write_lock:
            await self.store.begin()
            request = await self._parsed(decisions.with_schema(self.state, request), normalize)
            decision = decisions.register(self.state, request)
            if decision.changes:
                self._require_live_references(request)
            if decision.check_against:
                await self._require_compatible(request, decision.check_against)
            version: Version = await self._store(decision)
            return version

    async def find(self, request: Registration, normalize: bool, deleted: bool = False) -> Version | None:
        """A schema that is sent as it is stored is found without parsing it."""
        if not self.state.versions(request.subject, deleted):
            return None
        found = decisions.find(self.state, request, deleted)
        return found or decisions.find(self.state, await self._parsed(request, normalize), deleted)

    async def problems(self, request: Registration, earlier: Sequence[Version]) -> list[str]:
        """The incompatibilities with the `earlier` versions at the subject's level."""
        level = decisions.level_of(self.state, request.subject)
        if level == "NONE":
            earlier = ()
        resolver = Resolver(self.state)
        new = resolver.source(self._with_numbered_references(request.content))
        old = [(version.version, resolver.source(version.content)) for version in earlier]
        return await self._workers.run(checks.problems, level, new, old)

    async def serialized(self, content: Content) -> str:
        self._drop_outdated_caches()
        cache = self._serialized
        if content not in cache:
            text = await self._lookup_workers.run(checks.serialized, Resolver(self.state).source(content))
            if len(cache) >= _MAX_SERIALIZED:
                del cache[next(iter(cache))]
            cache[content] = text
        return cache[content]

    async def _store(self, decision: WriteDecision) -> Any:
        if decision.changes:
            await self.store.append(self.state.encode(decisions.ending_with_highest_id(self.state, decision.changes)))
        return decision.result

    async def _require_compatible(self, request: Registration, earlier: Sequence[Version]) -> None:
        if problems := await self.problems(request, earlier):
            raise RegistryError(
                Code.INCOMPATIBLE_SCHEMA,
                f'Schema being registered is incompatible with an earlier schema for subject "{request.subject}" at '
                f"level {decisions.level_of(self.state, request.subject)}, details: [{'; '.join(problems)}]",
            )

    def _require_live_references(self, request: Registration) -> None:
        for reference in () if self.state.mode(request.subject) == "IMPORT" else request.content.references:
            if self.state.version(reference.subject, reference.version, deleted=True).deleted:
                raise checks.missing_reference(reference)

    async def _parsed(self, request: Registration, normalize: bool) -> Registration:
        """With the text to store, and the stored contents that are the same schema."""
        normalize = normalize or self.state.config(request.subject).get("normalize") is True
        content = self._with_numbered_references(request.content)
        text, forms = await self._workers.run(checks.stored_text, Resolver(self.state).source(content), normalize)
        references = _ordered(content.references, normalize)
        stored = [version.content for version in self.state.versions(request.subject, deleted=True)]
        stored += [version.content for version in self.state.by_id.get(request.id or -1, ())[-1:]]
        similar = [
            other
            for other in stored
            if other.schema_type == content.schema_type and _ordered(other.references, normalize) == references
        ]
        known = await self._forms_of(similar)
        equal = {other for other in similar if (found := known.get(other)) and found[normalize] == forms[normalize]}
        return request._replace(content=content._replace(text=text, references=references), equal=equal)

    def _with_numbered_references(self, content: Content) -> Content:
        """A reference to version -1 means the latest version at this time."""
        references = []
        for reference in content.references:
            try:
                number = self.state.version(reference.subject, reference.version, reference.version > 0).version
            except RegistryError:
                raise checks.missing_reference(reference) from None
            references.append(reference._replace(version=number))
        return content._replace(references=tuple(references))

    async def _forms_of(self, contents: Sequence[Content]) -> dict[Content, TextDigests | None]:
        self._drop_outdated_caches()
        cache, resolver = self._forms, Resolver(self.state)
        sources: dict[Content, UnparsedSchema] = {}
        for content in contents:
            if content not in cache:
                with suppress(RegistryError):  # a soft-deleted version may have lost its references
                    sources[content] = resolver.source(content)
        unknown = list(sources)
        for start in range(0, len(unknown), _FORMS_PER_JOB):
            batch = unknown[start : start + _FORMS_PER_JOB]
            found = await self._workers.run(checks.stored_forms, [sources[content] for content in batch])
            cache.update(zip(batch, found, strict=True))
        return cache

    def _drop_outdated_caches(self) -> None:
        """New dictionaries, so that a job that is still running fills the old ones."""
        if self._cached_for != (self.state, self.state.removals):
            self._cached_for, self._forms, self._serialized = (self.state, self.state.removals), {}, {}


def _ordered(references: tuple[Reference, ...], normalize: bool) -> tuple[Reference, ...]:
    return tuple(sorted(set(references))) if normalize else references
