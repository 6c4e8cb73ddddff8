"""Judges a topic, or the change of a topic, by a condition.

A topic that met the condition, or did not exist, must meet it afterwards. A topic that broke the condition before is
judged by each clause of `a && b`: the clause must hold afterwards, or read only values that stay, or read a number that
moves towards a value for which the clause holds. So an old topic can be repaired in steps, but not be made worse.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import product, repeat
from typing import Any, Final, NamedTuple

from logctl.admin.changes.config_values import as_integer
from logctl.admin.expressions.comparisons import check_comparisons
from logctl.admin.expressions.expressions import CelNotInstalled, Expression, FaultyExpression, expression
from logctl.admin.expressions.shapes import ANY_KEY, shape_of_value
from logctl.admin.listings.setting_values import readable_value
from logctl.common.errors import LogctlError, UsageError

TopicValues = Mapping[str, Any]
"""A topic's name, internal, partitions and replication_factor, and the text of each effective setting by its name.
An unknown value is absent."""

UNLIMITED: Final = 2**63 - 1
_SAMPLE: Final = {"name": "orders", "internal": False, "partitions": 1, "replication_factor": 1}
_SETTING_FIELDS: Final = {
    "retention_ms": "retention.ms",
    "retention_bytes": "retention.bytes",
    "min_insync_replicas": "min.insync.replicas",
    "cleanup_policy": "cleanup.policy",
    "tiered": "remote.storage.enable",
}
_FIELDS: Final = (*_SAMPLE, *_SETTING_FIELDS, "configs")
_TOKEN: Final = re.compile(r"""//.*|'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|&&|\|\||\w+|\S""")
_SETTING: Final = re.compile(r"""configs\s*\[\s*['"]([\w.]+)['"]\s*\]""")


class TopicCondition(NamedTuple):
    """An entry of `topics`. `where`: FILE:LINE."""

    require: Expression
    when: Expression | None
    message: str
    where: str

    def objection(self, before: TopicValues | None, after: TopicValues) -> str:
        """Return why the change is refused, as words that follow the topic's name; '' if the change is allowed."""
        known = {**(before or {}), **after}
        names = _inputs(f"{self.require.text}\n{self.when.text if self.when else ''}", known)
        if before is not None and all(before.get(name) == after.get(name) for name in names):
            return ""
        try:
            if self.when is not None:
                check_rule_types(self.when)
                if not _holds(self.when, after):
                    return ""
            check_rule_types(self.require)
            if _holds(self.require, after):
                return ""
            clauses = _clauses(self.require.text)
            if before and self._is_broken(before) and all(_is_no_worse(clause, before, after) for clause in clauses):
                return ""
        except CelNotInstalled as error:
            return f"may break a rule, and {error.message} ({error.hint})"
        except UsageError as error:
            return f"cannot be checked until the rule is corrected ({error.message}; {error.hint})"
        except LogctlError as error:
            if unknown := [name for name in names if name not in after]:
                return f"cannot be checked, because the cluster does not report its {', '.join(unknown)}"
            return f"cannot be checked ({error.message})"
        return self._values_text(after)

    def judge_declared(self, topic: TopicValues) -> tuple[str, list[str]]:
        """Judge a new topic whose defaults are unknown. Returns the objection, or else the missing values that the
        decision needs; both are empty if the topic is allowed."""
        try:
            is_selected = self.when is None or _holds_as_declared(self.when, topic)
            if is_selected is False or (is_met := _holds_as_declared(self.require, topic)):
                return "", []
        except LogctlError as error:
            return f"cannot be checked ({error.message})", []
        if is_selected and is_met is False:
            return self._values_text(topic), []
        open_parts = (part for part, result in ((self.when, is_selected), (self.require, is_met)) if result is None)
        return "", sorted({name for part in open_parts if part for name in _missing(part, topic)})

    @property
    def settings(self) -> list[str] | None:
        """The settings that the condition reads; None if it may read any."""
        names = [name for part in (self.require, self.when) if part for name in _missing(part, _SAMPLE)]
        return None if "configs" in names else names

    def offenders(self, topics: Sequence[TopicValues]) -> tuple[list[TopicValues], list[TopicValues]]:
        """Judge existing topics. Returns those that break the condition, and those for which it cannot be evaluated.
        Raises UsageError for a condition that no topic can be judged by."""
        for part in filter(None, (self.when, self.require)):
            check_rule_types(part)
        selections = list(zip(topics, _truths(self.when, topics) if self.when else repeat(True), strict=False))
        selected = [topic for topic, is_selected in selections if is_selected]
        results = list(zip(selected, _truths(self.require, selected), strict=True))
        undecided = [topic for topic, truth in (*selections, *results) if truth is None]
        return [topic for topic, is_met in results if is_met is False], undecided

    def mending(self, broken: Sequence[TopicValues]) -> tuple[str, str] | None:
        """Return a setting or 'replication_factor', and one value that is the smallest change with which each of these
        topics meets the condition. Only the values in the condition, and the numbers next to them, are tried."""
        tokens = [token.strip("'\"") for token in _TOKEN.findall(self.require.text)]
        values = [str(int(token) + step) for token in tokens if token.isdecimal() for step in (0, -1, 1)]
        values += re.findall(r"""==\s*['"]([^'"]+)['"]""", self.require.text)
        names = [name for name in _inputs(self.require.text, {}) if name not in ("name", "internal", "partitions")]
        for name, value in product(names, values):
            changed = ({**topic, name: _as_input(name, value)} for topic in broken)
            if all(_truths(self.require, changed)) and not any(_truths(self.require, _nearer(broken, name, value))):
                return name, value
        return None

    def required_values(self, topic: TopicValues) -> dict[str, str]:
        """Return each value of the topic that `require` reads, as words by its name."""
        names = (name for name in _inputs(self.require.text, {}) if name in topic.keys() - {"name"})
        return {name: _value_text(name, topic[name]) for name in names}

    def _values_text(self, after: TopicValues) -> str:
        shown = self.required_values(after).values()
        return f"would have {', '.join(shown)}" if shown else "is not allowed"

    def _is_broken(self, topic: TopicValues) -> bool:
        return (self.when is None or _holds(self.when, topic)) and not _holds(self.require, topic)


def checked_expression(text: str) -> Expression:
    """Compile a condition, and try each clause on a sample topic. Raises UsageError or FaultyExpression."""
    hint = f"a rule reads the variable topic, with the fields {', '.join(_FIELDS)}"
    tokens = _TOKEN.findall(text)
    for owner, dot, field in zip(tokens, tokens[1:], tokens[2:], strict=False):
        if (owner, dot) == ("topic", ".") and field not in _FIELDS:
            raise UsageError(f"a topic has no field {field}", hint)
    compiled = expression(text, "CEL")
    for name in sorted(compiled.names - {"topic"}):
        raise UsageError(f"there is no variable {name}", hint)
    quoted = (token[1:-1] for token in tokens if token[0] in "'\"")
    sample = dict.fromkeys((*quoted, *_SETTING_FIELDS.values()), "1") | _SAMPLE
    for clause in _clauses(text):
        try:
            _holds(clause, sample)
        except FaultyExpression:
            raise
        except LogctlError:
            continue  # the values of a real topic may fit
    return compiled


def check_rule_types(condition: Expression) -> None:
    """Raise UsageError if the condition compares unlike types."""
    settings = {field: _typed(field, "1") for field in _SETTING_FIELDS}
    check_comparisons(condition.text, {"topic": shape_of_value({**_SAMPLE, **settings, "configs": {ANY_KEY: ""}})})


def _holds(condition: Expression, topic: TopicValues) -> bool:
    configs = {name: value for name, value in topic.items() if name not in _SAMPLE}
    for name in ("retention.ms", "retention.bytes"):
        # -1 would pass every upper limit. A condition that compares the setting with -1 or 0 expects the -1.
        setting_first = rf"""{name}['"\])\s]*([=!<>]+|in\s*\[([^\]]*,)?)\s*['"]?(-1|0)\b"""
        setting_last = rf"""-1['"]?\s*[=!]=\s*[\w.(\['"]*{name}"""
        expects_sign = re.search(f"{setting_first}|{setting_last}", condition.text)
        if (as_integer(configs.get(name)) or 0) < 0 and not expects_sign:
            configs[name] = str(UNLIMITED)
    fields = {name: topic[name] for name in _SAMPLE if name in topic}
    fields |= {field: _typed(field, configs[name]) for field, name in _SETTING_FIELDS.items() if name in configs}
    return condition.truth({"topic": {"tiered": False, **fields, "configs": configs}})


def _truths(condition: Expression, topics: Iterable[TopicValues]) -> Iterator[bool | None]:
    """Yield whether the condition holds for each topic; None where it cannot be evaluated. Topics with the same inputs
    share one evaluation. Raises CelNotInstalled."""
    names = None if "configs" in _missing(condition, _SAMPLE) else _inputs(condition.text, {})
    known: dict[tuple[tuple[str, Any], ...], bool | None] = {}
    for topic in topics:
        inputs = tuple((name, topic[name]) for name in (topic if names is None else names) if name in topic)
        if inputs not in known:
            try:
                known[inputs] = _holds(condition, dict(inputs))
            except CelNotInstalled:
                raise
            except LogctlError:
                known[inputs] = None
        yield known[inputs]


def _as_input(name: str, text: str) -> object:
    return as_integer(text) if name in _SAMPLE else text


def _nearer(topics: Iterable[TopicValues], name: str, value: str) -> Iterator[TopicValues]:
    """Yield each topic with the number that is one step from `value` towards its present number."""
    number = as_integer(value)
    for topic in topics:
        if number is not None and (present := magnitude(topic.get(name))) is not None:
            yield {**topic, name: _as_input(name, str(number + (1 if present > number else -1)))}


def _holds_as_declared(condition: Expression, topic: TopicValues) -> bool | None:
    """Return whether the condition holds whatever the missing values are; None if they may decide."""
    results: list[bool | None] = []
    for clause in _clauses(condition.text):
        missing = _missing(clause, topic)
        sees_absence = "configs" in missing or (missing and "has" in _TOKEN.findall(clause.text))
        try:
            results.append(None if sees_absence else _holds(clause, topic))
        except LogctlError:
            if not missing and None not in results:
                raise
            results.append(None)
        if results[-1] is False:
            return False
    return None if None in results else True


def _missing(condition: Expression, topic: TopicValues) -> list[str]:
    """Return the values that the condition reads and the topic lacks; 'configs' if it may read any setting."""
    reads_any = _TOKEN.findall(condition.text).count("configs") > len(_SETTING.findall(condition.text))
    return [name for name in _inputs(condition.text, {}) if name not in topic] + ["configs"] * reads_any


def _typed(field: str, text: str) -> object:
    if field == "tiered":
        return text.lower() == "true"
    return ",".join(sorted(text.replace(" ", "").split(","))) if field == "cleanup_policy" else as_integer(text)


def magnitude(value: object) -> int | None:
    """Return a number for comparisons, in which a negative value stands for no limit."""
    number = as_integer(value)
    return UNLIMITED if number is not None and number < 0 else number


def _inputs(text: str, topic: TopicValues) -> list[str]:
    """Return the names of the values that an expression reads. A computed key may read any setting of the topic."""
    words = [token.strip("'\"") for token in _TOKEN.findall(text)]
    settings = _SETTING.findall(text)
    if words.count("configs") > len(settings):
        settings += [word for word in words if word in topic and word not in _SAMPLE] or list(topic)
    fields = [_SETTING_FIELDS.get(word, word) for word in words if word in _FIELDS and word != "configs"]
    return list(dict.fromkeys((*fields, *settings)))


def _clauses(text: str) -> Iterator[Expression]:
    """Yield the operands of the outermost `&&`, or else the whole expression."""
    depth = 0
    ends: list[int] = []
    for token in _TOKEN.finditer(text):
        depth += (token[0] in "([{") - (token[0] in ")]}")
        if depth == 0 and token[0] in ("||", "?"):
            ends.clear()
            break
        if depth == 0 and token[0] == "&&":
            ends.append(token.start())
    for begin, end in zip((0, *(end + len("&&") for end in ends)), (*ends, len(text)), strict=True):
        yield expression(text[begin:end].strip(), "CEL")


def _is_no_worse(clause: Expression, before: TopicValues, after: TopicValues) -> bool:
    changed = [name for name in _inputs(clause.text, after) if before.get(name) != after.get(name)]
    if not changed or _holds(clause, after):
        return True
    return not _holds(clause, before) and all(_approaches(clause, name, before, after) for name in changed)


def _approaches(clause: Expression, name: str, before: TopicValues, after: TopicValues) -> bool:
    """Return whether the clause would hold if the number moved further in the same direction."""
    old, new = magnitude(before.get(name)), magnitude(after.get(name))
    if old is None or new is None:
        return False
    further = {new + (1 << bits) if new > old else new >> bits for bits in range(48)}
    return any(
        _holds(clause, {**after, name: number if name in _SAMPLE else str(number)})
        for number in sorted(further)
        if 0 < number < UNLIMITED
    )


def _value_text(name: str, value: object) -> str:
    if name in _SAMPLE:
        return f"{name.replace('_', ' ')} {value}"
    readable = readable_value(name, str(value))
    return f"{name}={value}" + (f" ({readable})" if readable else "")
