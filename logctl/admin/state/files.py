"""State files: the wanted state of a cluster, declared by owners, each within a scope.

    owner: payments                          # the owner of this declaration
    scope:                                   # what the owner manages, declared or not
      topics: ['payments-*']
      acls: ['User:payments-*', {resource_type: group, resource_name: 'payments-*'}]
      quotas: ['user=payments-*']
      users: ['payments-*']
    unmanaged: {topics: [payments-old]}      # what the owner lets go of, without deleting it
    topics:
      - name: payments-in
        partitions: 6
        replication_factor: 3
        configs: {retention.ms: 86400000}
    acls:
      - {principal: 'User:payments-app', operation: [read, describe], resource_type: topic, resource_name: payments-in}
      - {preset: producer, principal: 'User:payments-web', topic: payments-in}
    quotas:
      - {user: payments-app, limits: {producer_byte_rate: 10MiB}}
    users:
      - {name: payments-app, mechanisms: [SCRAM-SHA-256], password: 'env:PAYMENTS_PASSWORD'}

Services declare further sections (`StateSection`). See also `parameters.py` and `foreign_topics.py`.

A kind that `scope` leaves out is open: anything of it may be declared, and nothing undeclared is looked at. Whatever is
declared must be in its owner's scope and in no other, and is declared once in all files that are read together:
two owners of one thing would undo each other's changes again and again. Only an ACL may have several owners,
and then be in each of their scopes. All these errors are found before connecting.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from functools import cache
from pathlib import Path
from typing import Any, Final, NamedTuple

from logctl.admin.acls.rules import Rule
from logctl.admin.changes.documents import DOCUMENT_SUFFIXES, Value, files_of, read_documents
from logctl.admin.changes.snapshot import Resource
from logctl.admin.listings.wording import join_names
from logctl.admin.plugins import declaration, plugins
from logctl.admin.quotas.quotas import ChangeQuota, Quota
from logctl.admin.state.acl_presets import refuse_large_expansion
from logctl.admin.state.declared_topic import DeclaredTopic
from logctl.admin.state.entries import (
    DeclaredQuota,
    check_entry,
    is_preset,
    read_quota,
    read_rules,
    read_topic,
    read_user,
)
from logctl.admin.state.foreign_topics import (
    STRIMZI,
    ForeignTopics,
    file_matches,
    refuse_kafka_gitops,
    refuse_terraform,
    tool_of,
    unread_users,
)
from logctl.admin.state.hooks import StateFormat
from logctl.admin.state.removals import Removals
from logctl.admin.state.scope_patterns import ScopeIndex, scope_findings
from logctl.admin.state.strimzi_users import KafkaUser
from logctl.admin.topics.changes import CreateTopic
from logctl.common.errors import UsageError
from logctl.common.files.text import source_name
from logctl.common.patterns import PatternFinding, matches

SECTIONS: Final = {section.name: section for plugin in plugins() for section in plugin.state_sections}
"""The sections that services declare."""
KINDS: Final = ("topics", "acls", "quotas", "users", *(name for name, section in SECTIONS.items() if section.is_list))
"""The sections that are lists, and that a scope can name."""
_CALLED: Final = {"topics": "topic", "acls": "ACL", "quotas": "quota", "users": "user"}
_FIELDS: Final = tuple(dict.fromkeys(("owner", "scope", "unmanaged", *KINDS, *SECTIONS)))


Attempt = Callable[[], AbstractContextManager[None]]
"""Encloses the reading of a file, a document or an entry. If it suppresses a UsageError, only that part is left out."""


class Item(NamedTuple):
    """One declared thing. `wanted`: the declaration, whose text is its name. `entry`: its place in a file."""

    kind: str
    wanted: object
    owner: str
    entry: Value

    @property
    def where(self) -> str:
        return self.entry.where

    def __str__(self) -> str:
        return f"{noun_of(self.kind)} {self.wanted}"


def noun_of(kind: str) -> str:
    """Return the word for one resource of a kind."""
    return _CALLED.get(kind) or SECTIONS[kind].noun


def resource_of(section: str, name: str) -> Resource:
    """Return the resource of an entry in a section of the files."""
    return Resource(noun_of(section).lower(), name)


class RulePattern(NamedTuple):
    """ACLs by shell patterns of their fields."""

    principal: str = "*"
    resource_type: str = "*"
    resource_name: str = "*"

    def covers(self, rule: Rule) -> bool:
        values = (rule.principal, rule.resource_type, rule.resource_name)
        return all(matches(value, [pattern]) for value, pattern in zip(values, self, strict=True) if pattern != "*")


class OwnerScope(NamedTuple):
    """What is an owner's business: shell patterns by kind. Of any other kind, only what is declared."""

    patterns: Mapping[str, tuple[Any, ...]]
    where: str = ""
    must_match: bool = True
    """An export reports the names and patterns that match nothing."""

    def of(self, kind: str) -> tuple[Any, ...] | None:
        return self.patterns.get(kind)

    def covers(self, kind: str, thing: Rule | str) -> bool:
        """Topics and users by name, quotas by the subject's text, ACLs by themselves."""
        patterns = self.of(kind) or ()
        if isinstance(thing, Rule):
            return any(pattern.covers(thing) for pattern in patterns)
        return matches(thing, patterns)

    def names_topic(self, name: str) -> bool:
        """Whether the scope has the topic's own name, and not only a pattern that matches it."""
        return name in (self.of("topics") or ())


class Owner(NamedTuple):
    """An owner with the scopes and the files of its documents."""

    name: str
    scopes: tuple[OwnerScope, ...]
    files: frozenset[str] = frozenset()

    def patterns(self, kind: str) -> list[Any]:
        return [pattern for scope in self.scopes for pattern in scope.of(kind) or ()]

    def findings(self, kind: str, resources: Sequence[Rule | str]) -> list[PatternFinding]:
        """Return the findings about the owner's patterns of a kind. Raises UsageError for a regular expression."""
        place = f"owner {self.name}'s `scope.{kind}` pattern"
        return list(scope_findings(self.patterns(kind), noun_of(kind), resources, place))

    def limits(self, kind: str) -> bool:
        """Whether the owner's scope covers this kind."""
        return any(scope.of(kind) is not None for scope in self.scopes)


class Declared(NamedTuple):
    """All files together. `sections`: each owner with the kinds that its files have a list of, even an empty one.
    `warnings`: what the files of other tools declare, and logctl does not carry out. `in_subfolders`: by kind and
    name, the declarations in unread subfolders."""

    items: tuple[Item, ...]
    owners: tuple[Owner, ...]
    sections: frozenset[tuple[str, str]] = frozenset()
    warnings: tuple[str, ...] = ()
    in_subfolders: Mapping[tuple[str, str], Item] = {}
    kept: frozenset[tuple[str, str]] = frozenset()
    """By kind and name, the undeclared resources that stay because they are drift."""
    kept_passwords: frozenset[str] = frozenset()
    removals: Removals = Removals()
    checks_drift: bool = False
    """The plan also compares what no apply would revert."""
    unmanaged: tuple[OwnerScope, ...] = ()
    reads_users: bool = False
    kafka_users: Mapping[tuple[str, str], KafkaUser] = {}
    skipped: str = ""
    """A clause that says which parts of the input are not applied."""
    repeated_acls: tuple[Item, ...] = ()
    """Further owners' declarations of the ACLs in `items`."""
    indexes: Mapping[str, ScopeIndex] = {}
    """The owners' scopes, by kind."""

    @property
    def topics(self) -> list[DeclaredTopic]:
        return [item.wanted for item in self.items if isinstance(item.wanted, DeclaredTopic)]

    def of(self, kind: str) -> list[Item]:
        return [item for item in self.items if item.kind == kind]

    def scoped(self, kind: str) -> bool:
        """Whether a scope covers this kind."""
        return any(owner.limits(kind) for owner in self.owners)

    def left_behind(self, kind: str) -> list[str]:
        """Return the names of the resources of this kind that the files have dropped."""
        prefix = f"{resource_of(kind, '').kind}/"
        return [name.removeprefix(prefix) for name in self.removals.left_behind if name.startswith(prefix)]

    def concerns(self, kind: str) -> bool:
        """Whether the existing resources of this kind must be read."""
        return bool(self.of(kind) or self.scoped(kind) or self.left_behind(kind))

    def is_unmanaged(self, kind: str, thing: Rule | str) -> bool:
        return any(patterns.covers(kind, thing) for patterns in self.unmanaged)

    def scope_warnings(self, kind: str, existing: Iterable[Rule | str]) -> list[str]:
        """Return the warnings about a kind's misspelt scope patterns. Raises UsageError for a regular expression."""
        samples = self.scope_samples(kind, existing)
        findings = (finding for owner in self.owners for finding in owner.findings(kind, samples[owner.name]))
        return [finding.sentence for finding in findings if finding.hint]

    def scope_samples(self, kind: str, existing: Iterable[Rule | str] = ()) -> dict[str, list[Rule | str]]:
        """Return by owner the existing and declared resources that decide the findings about the owner's patterns."""
        return self.indexes[kind].samples([*existing, *(thing_of(item.wanted) for item in self.of(kind))])

    def claimants(self, kind: str, thing: Rule | str) -> list[str]:
        """Return the owners whose scope covers the resource."""
        return self.indexes[kind].owners_of(thing) if kind in self.indexes else []


def thing_of(wanted: object) -> Rule | str:
    """Return the ACL or the name with which scopes are compared."""
    return wanted if isinstance(wanted, Rule) else str(wanted)


# -- reading -----------------------------------------------------------------------------------------------------------


def load_state(
    paths: Sequence[str],
    *,
    deletes: bool = False,
    prunes: bool = False,
    parameters: Mapping[str, Any] | None = None,
    attempt: Attempt = nullcontext,
    strimzi_users: bool = False,
) -> Declared:
    """Return what the files, and those in the folders, declare. Raises UsageError that names file, line and field."""
    refuse_terraform(paths)
    files = files_of(paths)
    documents = list(_documents(files, parameters or {}, attempt))
    if deletes or prunes:
        _refuse_valueless_sections(documents, "--delete" if deletes else "--prune")
    if prunes:
        _refuse_empty_files(files, documents)
    declared = declared_in(documents, attempt, strimzi_users=strimzi_users)
    declared = declared._replace(removals=Removals(deletes, prunes))
    if unread := _in_subfolders(paths, files, parameters or {}, deletes or prunes):
        warning = f"subfolders are not read: {join_names(list(unread))}; to apply these files, name their folders too"
        in_subfolders = {(item.kind, str(item.wanted)): item for items in unread.values() for item in items}
        declared = declared._replace(warnings=(*declared.warnings, warning), in_subfolders=in_subfolders)
        declared = declared._replace(skipped=declared.skipped or "the files in subfolders were skipped")
    if deletes or (prunes and strimzi_users):
        below = (one for file in unread if file_matches(file, r"kind\W+KafkaUser") for one in read_documents(file))
        skipped = {**unread_users(below), **unread_users(() if strimzi_users else documents)}
        declared = declared._replace(kafka_users={**skipped, **declared.kafka_users})
    if not declared.owners:
        message = f"no topics, ACLs or other resources are declared in {', '.join(files)}"
        raise UsageError(message, "; ".join(declared.warnings))
    return declared


def _in_subfolders(
    paths: Sequence[str], files: Sequence[str], given: Mapping[str, Any], deletes: bool
) -> dict[str, list[Item]]:
    """Return the unread YAML files and JSON state files below the folders, with what the valid files declare."""
    read = {Path(file).resolve() for file in files}
    unread: dict[str, list[Item]] = {}
    for folder in filter(Path.is_dir, map(Path, paths)):
        for file in sorted(folder.glob("*/**/*")):
            suffix = file.suffix.lower()
            is_hidden = any(part.startswith(".") for part in file.relative_to(folder).parts)
            if suffix in DOCUMENT_SUFFIXES and not is_hidden and file.resolve() not in read:
                items = _items_if_valid(str(file), given, deletes)
                if items or suffix != ".json" or file_matches(str(file), r"kind\W+KafkaUser"):
                    unread[str(file)] = items
    return unread


def _items_if_valid(file: str, given: Mapping[str, Any], deletes: bool) -> list[Item]:
    """Return what a file declares. With `deletes`, raises UsageError for an invalid file that may declare topics."""
    try:
        return list(declared_in(_documents([file], given, allows_unknown=True)).items)
    except UsageError as error:
        if deletes and file_matches(file, r"(?m)^meta:|^owner:|kind\W+KafkaTopic"):
            hint = "the apply could delete this file's topics: repair the file, or name the files to apply"
            raise UsageError(error.message, hint) from error
        return []


def _documents(
    files: Sequence[str], given: Mapping[str, Any], attempt: Attempt = nullcontext, *, allows_unknown: bool = False
) -> Iterator[Value]:
    """Yield the documents of the files. Only a file with a section `parameters` has expressions."""
    by_file: dict[str, list[Value]] = {}
    sections: dict[str, list[Value]] = {}
    known: set[str] = set()
    for file in files:
        with attempt():
            documents = read_documents(file)
            sections[file] = [section for document in documents if (section := document.pairs().get("parameters"))]
            known.update(name for section in sections[file] for name in section.pairs())
            by_file[file] = documents
    if not allows_unknown and len(by_file) == len(files) and (unknown := given.keys() - known):
        hint = f"valid parameters: {', '.join(sorted(known))}" if known else "declare the name under `parameters`"
        raise UsageError(f"no state file has the parameter {min(unknown)}", hint)
    for file, documents in by_file.items():
        if sections[file]:
            from logctl.admin.state.parameters import with_parameters

            with attempt():
                yield from with_parameters(documents, sections[file], given)
        else:
            yield from documents


def _refuse_empty_files(files: Iterable[str], documents: Iterable[Value]) -> None:
    """Raise UsageError for a file without a document, which a failed template or export leaves."""
    filled = {document.file for document in documents}
    for file in map(source_name, files):
        if file not in filled:
            hint = "to remove all that the file declared, delete the file, or keep only its line `owner`"
            raise UsageError(f"{file} is empty, which --prune does not accept", hint)


def _refuse_valueless_sections(documents: Iterable[Value], option: str) -> None:
    """Raise UsageError for a section without a value, which a template leaves when it lacks its input."""
    for document in documents:
        for name, section in document.pairs().items():
            if name in KINDS and section.is_null:
                raise section.wrong(
                    f"the section has no value, which {option} does not accept",
                    f"list the section's entries, or write `{name}: []` to declare that there are none",
                )


def declared_in(documents: Iterable[Value], attempt: Attempt = nullcontext, *, strimzi_users: bool = False) -> Declared:
    """Return what the documents declare together. Raises UsageError."""
    documents = list(documents)
    refuse_large_expansion(documents)
    items: list[Item] = []
    scopes: dict[str, list[OwnerScope]] = {}
    sections: set[tuple[str, str]] = set()
    files_by_owner: dict[str, set[str]] = {}
    unmanaged: list[OwnerScope] = []
    foreign = ForeignTopics(reads_users=strimzi_users)
    for document in documents:
        if tool := tool_of(document):
            files_by_owner.setdefault(tool, set()).add(document.file)
            with attempt():
                for wanted, position in foreign.read(document):
                    items.append(_foreign_item(wanted, tool, position))
                    scopes.setdefault(tool, [])
                    sections.add((tool, items[-1].kind))
            if foreign.users:
                scopes.setdefault(STRIMZI, [])
                sections.update((STRIMZI, kind) for kind in ("acls", "quotas", "users"))
            continue
        fields = {name: value for name, value in document.pairs().items() if not value.is_null}
        with attempt():
            refuse_kafka_gitops(document)
            document.fields((*_FIELDS, "parameters"))
        owner, scope = document.file, OwnerScope({})
        with attempt():
            owner = document.fields(document.pairs(), required=("owner",))["owner"].text()
            scope = _scope(fields["scope"]) if "scope" in fields else scope
            unmanaged += [_scope(fields["unmanaged"])] if "unmanaged" in fields else []
        scopes.setdefault(owner, []).append(scope)
        files_by_owner.setdefault(owner, set()).add(document.file)
        for kind in (*(name for name in SECTIONS if name not in KINDS), *KINDS):
            with attempt():
                items += _items(kind, fields[kind], owner, attempt) if kind in fields else ()
        sections.update((owner, kind) for kind in KINDS if kind in fields)
    owners = tuple(Owner(name, tuple(theirs), frozenset(files_by_owner[name])) for name, theirs in scopes.items())
    declared = Declared(tuple(_without_overlaps(items)), owners, frozenset(sections), foreign.warnings)
    indexes = {kind: ScopeIndex({owner.name: owner.patterns(kind) for owner in owners}) for kind in KINDS}
    declared = declared._replace(indexes=indexes, unmanaged=tuple(unmanaged), reads_users=strimzi_users)
    _refuse_conflicts(declared, attempt)
    return _with_each_acl_once(declared)._replace(kafka_users=foreign.users, skipped=foreign.remark)


def _foreign_item(wanted: DeclaredTopic | Rule | Quota, tool: str, position: Value) -> Item:
    if isinstance(wanted, Rule):
        return Item("acls", wanted, tool, position)
    if isinstance(wanted, Quota):
        check_entry(position, ChangeQuota(wanted.subject, wanted.limits))
        return Item("quotas", DeclaredQuota(wanted.subject, dict(wanted.limits)), tool, position)
    check_entry(position, CreateTopic(wanted.name))
    return Item("topics", wanted, tool, position)


def _items(kind: str, section: Value, owner: str, attempt: Attempt) -> Iterator[Item]:
    """Yield what a section declares."""
    readers: dict[str, Any] = {"topics": read_topic, "acls": read_rules, "quotas": read_quota, "users": read_user}
    read = readers.get(kind) or declaration(SECTIONS[kind].module, StateFormat).readers[kind]
    for entry in section.each() if kind in KINDS else [section]:
        with attempt():
            yield from (Item(kind, wanted, owner, entry) for wanted in read(entry))


def _without_overlaps(items: Sequence[Item]) -> Iterator[Item]:
    """Yield an owner's ACL once if a preset includes it: a producer and a consumer both describe their topic."""
    of_presets = {(item.owner, item.wanted): item for item in items if item.kind == "acls" and is_preset(item.entry)}
    return (item for item in items if item.kind != "acls" or of_presets.get((item.owner, item.wanted), item) is item)


def _with_each_acl_once(declared: Declared) -> Declared:
    first = {item.wanted: item for item in reversed(declared.of("acls"))}
    return declared._replace(
        items=tuple(item for item in declared.items if item.kind != "acls" or first[item.wanted] is item),
        repeated_acls=tuple(item for item in declared.of("acls") if first[item.wanted] is not item),
    )


def _refuse_conflicts(declared: Declared, attempt: Attempt) -> None:
    declarations: dict[tuple[str, Rule | str], list[Item]] = {}
    for item in declared.items:
        if not (isinstance(item.wanted, DeclaredTopic) and item.wanted.is_skipped):
            declarations.setdefault((item.kind, thing_of(item.wanted)), []).append(item)
    limited = {(owner.name, kind): owner for owner in declared.owners for kind in KINDS if owner.limits(kind)}
    samples, spellings = cache(declared.scope_samples), dict[str, str]()
    for (kind, thing), items in declarations.items():
        first = {item.owner: item for item in (reversed(items) if kind == "acls" else items[:1])}
        claimants = dict.fromkeys(declared.claimants(kind, thing))
        other = next((name for name in claimants if name not in first), None)
        if declared.is_unmanaged(kind, thing):  # the resource has moved out of a scope
            other = None
        for item in items:
            with attempt():
                if (before := first.get(item.owner, items[0])) is not item:
                    raise _declared_twice(item, before)
                if (owner := limited.get((item.owner, kind))) and owner.name not in claimants:
                    owner.findings(kind, samples(kind)[owner.name])  # a regular expression would be the cause
                    raise _outside_own_scope(item)
                if other is not None:
                    raise _in_other_scope(item, other)
                if (
                    kind == "topics"
                    and (twin := spellings.setdefault(str(thing).replace(".", "_"), str(thing))) != thing
                ):
                    raise UsageError(f"{item.where}: {item} collides with {twin}: Kafka treats '.' and '_' as equal")


def _declared_twice(item: Item, before: Item) -> UsageError:
    twice = f"declared twice; first in {before.where}"
    if before.owner != item.owner:
        twice = f"declared in the state files of two owners: {before.owner} ({before.where}) and {item.owner}"
    return UsageError(f"{item.where}: {item} is {twice}", f"declare {item} only once")


def _outside_own_scope(item: Item) -> UsageError:
    return UsageError(
        f"{item.where}: {item} is declared under `owner: {item.owner}`, "
        f"but matches no pattern in that owner's `scope.{item.kind}`",
        f"add {item} to `scope.{item.kind}` in the state file that contains `owner: {item.owner}`, "
        "or move its declaration to a state file with another `owner`",
    )


def _in_other_scope(item: Item, other: str) -> UsageError:
    return UsageError(
        f"{item.where}: {item} is claimed by two owners: it is declared under `owner: {item.owner}`, "
        f"but matches `scope.{item.kind}` of `owner: {other}`",
        f"in the state file that contains `owner: {other}`, replace the patterns of `scope.{item.kind}` with patterns "
        f"that match only that owner's resources, or remove `scope.{item.kind}`, which only --delete needs; "
        f"or move the declaration of {item} to that file",
    )


def _scope(value: Value) -> OwnerScope:
    fields = value.fields(KINDS)
    patterns: dict[str, Any] = {
        kind: tuple(fields[kind].texts()) for kind in KINDS if kind in fields and kind != "acls"
    }
    if "acls" in fields:
        entries = fields["acls"].each() if fields["acls"].is_list else [fields["acls"]]
        patterns["acls"] = tuple(_rule_pattern(entry) for entry in entries)
    return OwnerScope(patterns, value.where)


def _rule_pattern(value: Value) -> RulePattern:
    if not value.is_mapping:
        return RulePattern(value.text())
    fields = value.fields(RulePattern._fields, restricting=RulePattern._fields)
    if not fields:
        raise value.wrong("the ACL pattern is empty", "write '*' in `scope.acls` to match every ACL")
    return RulePattern(**{name: one.text() for name, one in fields.items()})


# -- files of one kind -------------------------------------------------------------------------------------------------

_OF_A_LISTING: Final = ("cluster_id", "complete", "errors")


def read_acls(path: str) -> list[Rule]:
    """Return the ACLs of a document that `acl export` or `acl list` wrote, or of a state file. Raises UsageError."""
    return [rule for entry in _entries(path, "acls") for rule in read_rules(entry)]


def read_quotas(path: str) -> list[Quota]:
    """Return the quotas of a document that `quota export` wrote, or of a state file. Raises UsageError."""
    return [Quota(*declared) for entry in _entries(path, "quotas") for declared in read_quota(entry)]


def _entries(path: str, kind: str) -> Iterator[Value]:
    documents = read_documents(path)
    if not documents:
        raise UsageError(f"{path}: the file is empty", f"add the YAML key `{kind}:` with a list of {kind} to {path}")
    if kind == "acls":
        refuse_large_expansion(documents)
    for document in documents:
        yield from document.fields((*_FIELDS, *_OF_A_LISTING), required=(kind,))[kind].each()
