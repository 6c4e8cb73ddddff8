"""The operations that need more than the state: they have schemas parsed by the workers, and write to the store."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, cast

from logctl.schemas.formats import AVRO, PROTOBUF
from logctl.services.registry.model import decisions
from logctl.services.registry.model.decisions import Registration, WriteDecision
from logctl.services.registry.model.errors import Code, RegistryError
from logctl.services.registry.model.records import Content, Reference, Version
from logctl.services.registry.model.state import RegistryState
from logctl.services.registry.server import checks
from logctl.services.registry.server.checks import CompatibilityVerdict, Resolver, TextSummary, UnparsedSchema
from logctl.services.registry.server.store import RegistryStore
from logctl.services.registry.server.workers import Workers

_FORMS_PER_JOB: Final = 20
_MAX_SERIALIZED: Final = 1000
_ID_CHECK_INTERVAL_S: Final = 1.0


class Registry:
    """In the methods, `request.content` is the schema as the client sent it. `lookup_workers` serialize stored
    schemas, so that a lookup never waits for checks. `warn` gets the warnings for the log."""

    def __init__(
        self, store: RegistryStore, workers: Workers, lookup_workers: Workers, warn: Callable[[str], None]
    ) -> None:
        self.store = store
        self.id_warnings: list[str] = []
        self._warn = warn
        self._workers = workers
        self._lookup_workers = lookup_workers
        self._write_lock = asyncio.Lock()
        self._forms: dict[Content, TextSummary] = {}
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
            if not decision.changes:
                return cast(Version, decision.result)
            unchecked = await self._check(request, decision.check_against)
            version: Version = await self._store(decision)
            for sentence in unchecked:
                self._warn(f"Registered version {version.version} of subject {version.subject}, but {sentence}")
            return version

    async def find(self, request: Registration, normalize: bool, deleted: bool = False) -> Version | None:
        """A schema that is sent as it is stored is found without parsing it."""
        if not self.state.versions(request.subject, deleted):
            return None
        found = decisions.find(self.state, request, deleted)
        return found or decisions.find(self.state, await self._parsed(request, normalize, deleted), deleted)

    async def require_parsable(self, request: Registration) -> None:
        source = Resolver(self.state).source(self._with_numbered_references(request.content))
        if error := (await self._workers.run(checks.summary, source)).error:
            raise checks.invalid_schema(error)

    async def compare(self, request: Registration, earlier: Sequence[Version]) -> CompatibilityVerdict:
        """Compares with the `earlier` versions at the subject's level. Raises RegistryError for an invalid schema."""
        config = self.state.config(request.subject)
        level = config["compatibilityLevel"]
        new = Resolver(self.state).source(self._with_numbered_references(request.content))
        for reference in request.content.references:
            if self.state.version(reference.subject, reference.version, deleted=True).deleted:
                raise checks.missing_reference(reference)
        if (await self._workers.run(checks.summary, new)).fault:
            stored = [version.content for version in self.state.versions(request.subject, deleted=True)]
            await self._workers.run(checks.require_valid, new, list(self._sources(stored).values()))
        earlier = () if level == "NONE" else earlier
        sources = self._sources([version.content for version in earlier])
        old = [(version.version, sources[version.content]) for version in earlier if version.content in sources]
        verdict = await self._workers.run(checks.compare, level, new, old)
        for version in earlier:
            if version.content not in sources:
                verdict.unchecked.append(checks.not_compared(version.version, "its references cannot be resolved"))
        if names := [name for name in decisions.UNSUPPORTED_CONFIG if config.get(name)]:
            verdict.unchecked.append(f"the registry does not apply these fields of the config: {', '.join(names)}")
        return verdict

    async def in_other_format(self, content: Content) -> str:
        self._drop_outdated_caches()
        cache = self._serialized
        if content not in cache:
            if (source := self._sources([content]).get(content)) is None:
                return content.text
            text = await self._lookup_workers.run(checks.in_other_format, source)
            if len(cache) >= _MAX_SERIALIZED:
                del cache[next(iter(cache))]
            cache[content] = text
        return cache[content]

    async def id_conflicts(self) -> dict[int, list[str]]:
        """Returns the versions' names for each contested id whose texts are not spellings of one schema."""
        conflicts = {}
        for schema_id, versions in list(self.state.contested_ids.items()):
            first, *others = contents = [version.content for version in versions]
            forms = await self._forms_of(contents)
            if any(
                (other.schema_type, other.references) != (first.schema_type, first.references)
                or (first in forms and other in forms and not forms[first].is_spelling_of(forms[other]))
                for other in others
            ):
                conflicts[schema_id] = [f"{version.subject}:{version.version}" for version in versions]
        return conflicts

    async def watch_ids(self) -> None:
        """Keeps `id_warnings` up to date, and logs each new warning, until it is cancelled."""
        while True:
            with suppress(RegistryError):  # the workers have failed, and are asked again
                logged = set(self.id_warnings)
                self.id_warnings = [
                    f"id {schema_id} was given to different schemas: {', '.join(names)}"
                    for schema_id, names in (await self.id_conflicts()).items()
                ]
                for warning in self.id_warnings:
                    if warning not in logged:
                        self._warn(f"Schema {warning}")
            await asyncio.sleep(_ID_CHECK_INTERVAL_S)

    async def _store(self, decision: WriteDecision) -> Any:
        if decision.changes:
            await self.store.append(self.state.encode(decisions.ending_with_highest_id(self.state, decision.changes)))
        return decision.result

    async def _check(self, request: Registration, earlier: Sequence[Version]) -> list[str]:
        """Raises RegistryError for a schema that may not be stored. Returns what could not be checked."""
        if self.state.mode(request.subject) == "IMPORT":
            error = (await self._forms_of([request.content]))[request.content].error
            return [f"the imported schema cannot be parsed: {error}"] if error else []
        problems, unchecked = await self.compare(request, earlier)
        if problems:
            raise RegistryError(
                Code.INCOMPATIBLE_SCHEMA,
                f'Schema being registered is incompatible with an earlier schema for subject "{request.subject}" at '
                f"level {decisions.level_of(self.state, request.subject)}, details: [{'; '.join(problems)}]",
            )
        return unchecked

    async def _parsed(self, request: Registration, normalize: bool, deleted: bool = False) -> Registration:
        """With the text to store, and the stored contents that are the same schema. An import keeps the text.
        `deleted`: the request also looks among the soft-deleted versions."""
        is_import = self.state.mode(request.subject) == "IMPORT"
        keeps_text, client_normalizes = is_import and not normalize, normalize
        normalize = normalize or self.state.config(request.subject).get("normalize") is True
        content = self._with_numbered_references(request.content)
        source = Resolver(self.state).source(content)
        text, forms = await self._workers.run(checks.stored_text, source, normalize, client_normalizes)
        references = _ordered(content.references, normalize)
        stored = [version.content for version in self.state.versions(request.subject, deleted=True)]
        stored += [version.content for version in self.state.by_id.get(request.id or -1, ())[-1:]]
        similar = [
            other
            for other in stored
            if other.schema_type == content.schema_type and _ordered(other.references, normalize) == references
        ]
        known = await self._forms_of(similar)
        equal = self._equal(
            request.subject, forms, {other: known[other] for other in similar if other in known}, normalize
        )
        searched = [version.content for version in self.state.versions(request.subject, deleted)]
        if forms[0].resolved and equal.isdisjoint(searched):  # second, so that a client keeps the id of its own text
            candidates = set(searched).intersection(similar) if references else searched
            equal |= await self._resolving_to(forms[0].resolved, candidates)
        if content.schema_type == PROTOBUF and references and equal.isdisjoint(searched) and not is_import:
            subjects = [reference[:2] for reference in references]
            candidates = {
                other
                for other in searched
                if other.references != references
                and [reference[:2] for reference in _ordered(other.references, normalize)] == subjects
            }
            importing = await self._with_same_imports(source, forms, candidates, normalize)
            equal |= self._equal(request.subject, forms, importing, normalize)
        if forms[0].error and not (equal or is_import):
            raise checks.invalid_schema(forms[0].error)
        is_descriptor = content.schema_type == PROTOBUF and content.text.split() == [content.text.strip()]
        text = content.text if keeps_text and not is_descriptor else text
        return request._replace(content=content._replace(text=text, references=references), equal=equal)

    async def _resolving_to(self, digest: bytes, contents: Collection[Content]) -> set[Content]:
        """Returns the contents whose resolved text has this digest. A generated Java class sends its schema with the
        referenced types written out."""
        known = await self._forms_of([content for content in contents if content.schema_type == AVRO])
        return {content for content in contents if content in known and known[content].resolved == digest}

    async def _with_same_imports(
        self, source: UnparsedSchema, forms: Sequence[TextSummary], contents: Collection[Content], normalize: bool
    ) -> dict[Content, TextSummary]:
        """Returns the contents that have one of the `forms`, and import other forms of the same files. A serializer
        looks up its imports first, and finds a newer version once another client has registered a closer form."""
        known = await self._forms_of(list(contents))
        sources = self._sources(
            content
            for content in contents
            if content in known and any(not form.error and known[content].equals(form, normalize) for form in forms)
        )
        if not sources:
            return {}
        verdicts = await self._workers.run(checks.have_same_imports, source, list(sources.values()), normalize)
        return {content: known[content] for content, is_same in zip(sources, verdicts, strict=True) if is_same}

    def _equal(
        self, subject: str, forms: Sequence[TextSummary], stored: Mapping[Content, TextSummary], normalize: bool
    ) -> set[Content]:
        """Returns the contents with the first of the `forms` that a live version has, or else with the very first.

        Another registry's spelling counts only if no live version has the client's, so that a client keeps its id."""
        matches = [
            {content for content, summary in stored.items() if summary.equals(form, normalize)} for form in forms
        ]
        for equal in matches:
            if any(version.content in equal for version in self.state.versions(subject)):
                return equal
        return matches[0] | {content for content, summary in stored.items() if summary.is_stored_form_of(forms[0])}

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

    def _sources(self, contents: Iterable[Content]) -> dict[Content, UnparsedSchema]:
        """Leaves out stored schemas that have lost their references."""
        resolver, sources = Resolver(self.state), {}
        for content in contents:
            with suppress(RegistryError):
                sources[content] = resolver.source(content)
        return sources

    async def _forms_of(self, contents: Sequence[Content]) -> dict[Content, TextSummary]:
        self._drop_outdated_caches()
        cache = self._forms
        sources = self._sources(content for content in contents if content not in cache)
        unknown = list(sources)
        for start in range(0, len(unknown), _FORMS_PER_JOB):
            batch = unknown[start : start + _FORMS_PER_JOB]
            found = await self._workers.run(checks.summaries, [sources[content] for content in batch])
            cache.update(zip(batch, found, strict=True))
        return cache

    def _drop_outdated_caches(self) -> None:
        """New dictionaries, so that a job that is still running fills the old ones."""
        if self._cached_for != (self.state, self.state.removals):
            self._cached_for, self._forms, self._serialized = (self.state, self.state.removals), {}, {}


def _ordered(references: tuple[Reference, ...], normalize: bool) -> tuple[Reference, ...]:
    return tuple(sorted(set(references))) if normalize else references
