"""Checks state files without a cluster and without secrets, and collects all findings."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Final

from logctl.admin.acls.name_mismatch import NameMismatch
from logctl.admin.acls.rules import Rule
from logctl.admin.acls.unmatchable import acl_mismatches
from logctl.admin.changes.documents import Value
from logctl.admin.listings.wording import join_names
from logctl.admin.quotas.unmatchable import quota_mismatches
from logctl.admin.rules.conditions import TopicCondition, TopicValues
from logctl.admin.rules.rules_file import SiteRules, read_rules
from logctl.admin.state.acl_presets import TooManyAcls
from logctl.admin.state.declared_topic import DeclaredTopic
from logctl.admin.state.entries import DeclaredQuota
from logctl.admin.state.files import KINDS, Declared, Item, load_state, noun_of
from logctl.admin.state.lint_listing import LintFinding, LintKind
from logctl.admin.state.scope_patterns import scope_findings
from logctl.client.admin.configs import OF_A_MOVE
from logctl.common.collector import collector_paused
from logctl.common.errors import UsageError
from logctl.local.topic_settings import check_topic_setting

_POSITION: Final = re.compile(r"([^:]+):(\d+)(?::\d+)?: (.*)", re.DOTALL)


def lint_state(
    paths: Sequence[str], rules_path: str | None, parameters: Mapping[str, str], *, strimzi_users: bool = False
) -> list[LintFinding]:
    """Return the findings about the files by file and line, with the undecided rules last."""
    lint, rules = _Lint(), SiteRules([], [])
    if rules_path is not None:
        with lint.attempt():
            rules = read_rules(rules_path, checks_types=True)
    of_rules = len(lint.findings)
    try:
        with collector_paused():
            declared = load_state(paths, parameters=parameters, attempt=lint.attempt, strimzi_users=strimzi_users)
            lint.check(declared, rules)
    except TooManyAcls as error:
        lint.add("error", error.message, error.hint)
    except UsageError as error:
        if len(lint.findings) == of_rules:  # otherwise the error only says that no file was left
            lint.add("error", error.message, error.hint)
    findings = (_finding(*entry) for entry in lint.findings)
    return sorted(findings, key=lambda entry: (entry["kind"] == "undecided", entry["file"] or "", entry["line"] or 0))


class _Lint:
    def __init__(self) -> None:
        self.findings: dict[tuple[LintKind, str, str], None] = {}

    def add(self, kind: LintKind, sentence: str, hint: str = "") -> None:
        self.findings[kind, sentence, hint] = None

    @contextmanager
    def attempt(self) -> Iterator[None]:
        """Make a finding of the block's UsageError."""
        try:
            yield
        except UsageError as error:
            self.add("error", error.message, error.hint)

    def check(self, declared: Declared, rules: SiteRules) -> None:
        for warning in declared.warnings:
            self.add("warning", warning)
        samples = {kind: declared.scope_samples(kind) for kind in KINDS}
        for name, scope in ((owner.name, scope) for owner in declared.owners for scope in owner.scopes):
            for kind, patterns in scope.patterns.items():
                with self.attempt():  # for regular expressions; only a cluster shows what a pattern matches
                    place = f"{scope.where}: the scope's pattern"
                    list(scope_findings(patterns, noun_of(kind), samples[kind][name], place))
        topics: list[tuple[str, TopicValues]] = []
        for item in declared.items:
            if isinstance(item.wanted, DeclaredTopic) and not item.wanted.is_skipped:
                topics.append((item.where, self._checked_values(item.wanted, item.entry)))
            elif isinstance(item.wanted, Rule):
                self._add_mismatches(item, acl_mismatches(item.wanted))
            elif isinstance(item.wanted, DeclaredQuota):
                self._add_mismatches(item, quota_mismatches(item.wanted.subject.parts))
        for condition in rules.conditions:
            self._apply(condition, topics)
        for entry in rules.protected:
            protected = join_names([f"{kind} {name}" for kind, names in entry.patterns.items() for name in names])
            self.add("undecided", f"{entry.where}: the protection of {protected} depends on what the cluster has now")

    def _add_mismatches(self, item: Item, mismatches: Iterable[NameMismatch]) -> None:
        for mismatch in mismatches:
            self.add("warning", f"{item.where}: {mismatch.reason}", mismatch.hint)

    def _checked_values(self, topic: DeclaredTopic, entry: Value) -> TopicValues:
        """Check the topic's settings, and return its valid values."""
        counts = {"partitions": topic.partitions, "replication_factor": topic.replication_factor}
        values: dict[str, object] = {name: count for name, count in counts.items() if count}
        positions = dict(_positions(entry))
        for name, text in (topic.configs or {}).items():
            where = positions.get(name, entry.where)
            with self.attempt():
                if name in OF_A_MOVE:
                    self.add("warning", f"{where}: {name} is a temporary reassignment throttle and is not applied")
                elif doubt := check_topic_setting(name, text, where):
                    self.add("warning", f"{where}: {doubt}")
                values[name] = text.strip()
        minimum = str(values.get("min.insync.replicas", ""))
        if topic.replication_factor and minimum.isdecimal() and int(minimum) > topic.replication_factor:
            excess = f"min.insync.replicas={minimum} exceeds the replication factor of topic {topic.name}"
            self.add("warning", f"{entry.where}: {excess}, so writes with acks=all can be refused")
        if is_internal := topic.name.startswith("__"):
            message = f"topic {topic.name} is named like an internal topic, which cannot be declared"
            self.add("warning", f"{entry.where}: {message}")
        return {**values, "name": topic.name, "internal": is_internal}

    def _apply(self, condition: TopicCondition, topics: Sequence[tuple[str, TopicValues]]) -> None:
        """Judge each topic as a new topic, and name the topics whose undeclared values decide."""
        undecided: dict[str, list[str]] = {}
        for where, topic in topics:
            objection, missing = condition.judge_declared(topic)
            if objection:
                self.add(
                    "broken-rule",
                    f"{where}: topic {topic['name']} {objection}: {condition.message} ({condition.where}); "
                    "`when` in that rule can exempt a topic",
                )
            elif missing:
                undecided.setdefault(", ".join(missing), []).append(topic["name"])
        for needed, names in undecided.items():
            self.add("undecided", f"{condition.where}: the rule needs the cluster's {needed} for {join_names(names)}")


def _positions(value: Value) -> Iterator[tuple[str, str]]:
    """Yield the name and the position of each field, also of nested mappings."""
    for key, node in value.node.value if value.is_mapping else ():
        yield str(key.value), Value(key, value.file).where
        yield from _positions(Value(node, value.file))


def _finding(kind: LintKind, sentence: str, hint: str) -> LintFinding:
    """Return the finding for a sentence, which begins with FILE:LINE if it is about one place."""
    match = _POSITION.fullmatch(sentence)
    file, line, message = (match[1], int(match[2]), match[3]) if match else (None, None, sentence)
    name = f"{file}:{line}" if match else ""
    return {"name": name, "file": file, "line": line, "kind": kind, "message": message, "hint": hint}
