"""Writes ACLs as presets and lists of operations that declare exactly those ACLs.

A preset is used only if its own definition, as the reader of state files expands it, gives nothing but existing ACLs.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from logctl.admin.acls.rules import ANYWHERE, Rule
from logctl.admin.state.acl_presets import expand_preset
from logctl.common.errors import UsageError

Entry = dict[str, Any]


def folded_acls(rules: Iterable[Rule]) -> list[Entry]:
    """Return the entries of a section `acls`, in a fixed order. Principals with the same preset share its entry."""
    by_client: dict[tuple[str, str], list[Rule]] = {}
    for rule in sorted(rules):
        by_client.setdefault((rule.principal, rule.host), []).append(rule)
    entries: list[Entry] = []
    principals_by_preset: dict[str, list[str]] = {}
    for (principal, _), of_client in by_client.items():
        client = _ClientAcls(of_client)
        for entry in client.presets():
            principals = principals_by_preset.setdefault(repr(entry | {"principal": None}), [])
            if not principals:
                entries.append(entry | {"principal": principals})
            principals.append(principal)
        entries += _operation_lists(sorted(client.unfolded))
    return [
        {name: value[0] if isinstance(value, list) and len(value) == 1 else value for name, value in entry.items()}
        for entry in entries
    ]


class _ClientAcls:
    """The ACLs of one principal from one host. `unfolded`: those that no preset declares yet."""

    def __init__(self, rules: Sequence[Rule]) -> None:
        self._rules, self.unfolded = frozenset(rules), set(rules)
        principal, host, *_ = rules[0]
        self._client = {"principal": [principal]} | ({} if host == ANYWHERE else {"host": [host]})

    def presets(self) -> Iterator[Entry]:
        """Yield the entries of the presets that fit, and remove their ACLs from `unfolded`."""
        for options in ({}, {"read_only": True}):
            if self._fold("team", options):
                yield {"preset": "team", **self._client, **options}
        prefixes = set(self._names("topic", "prefixed"))
        applications = [group for group in self._names("group", "literal") if f"{group}-" in prefixes]
        for pattern in ("literal", "prefixed"):
            yield from self._preset("producer", pattern, ("topic", "transactional_id"), flag="idempotent")
            for name in applications:
                lists = ("input_topic", "output_topic")
                yield from self._preset("streams", pattern, lists, flag="exactly_once", application=name)
            yield from self._preset("consumer", pattern, ("topic", "group"))

    def _preset(
        self, preset: str, pattern: str, lists: tuple[str, str], flag: str = "", **fixed: str
    ) -> Iterator[Entry]:
        """Yield the widest entry that fits, if any. `lists`: the required field of topics, and an optional field."""
        required, optional = lists
        fixed |= {} if pattern == "literal" else {"pattern": pattern}
        topics = [name for name in self._names("topic", pattern) if self._fold(preset, {**fixed, required: [name]})]
        if not topics:
            return
        least: Entry = {**fixed, required: topics[:1]}
        entry = {"preset": preset, **self._client, **fixed, required: topics}
        candidates = self._names(optional.removeprefix("output_").replace("_", "-"), pattern)
        if names := [name for name in candidates if self._fold(preset, least | {optional: [name]})]:
            entry[optional] = names
        yield {**entry, flag: True} if flag and self._fold(preset, least | {flag: True}) else entry

    def _names(self, resource_type: str, pattern: str) -> list[str]:
        wanted = resource_type, pattern
        return sorted(
            {rule.resource_name for rule in self.unfolded if (rule.resource_type, rule.pattern_type) == wanted}
        )

    def _fold(self, preset: str, arguments: Entry) -> bool:
        """Remove the preset's ACLs from `unfolded` if all of them exist, and return whether any was removed."""
        try:
            rules = expand_preset(preset, self._client | arguments)
        except UsageError:  # a cluster stores names that a preset refuses
            return False
        if not self._rules.issuperset(rules) or self.unfolded.isdisjoint(rules):
            return False
        self.unfolded.difference_update(rules)
        return True


def _operation_lists(rules: Iterable[Rule]) -> Iterator[Entry]:
    """Yield one entry for the ACLs that differ only in their operation, without the fields that have their default."""
    operations: dict[Rule, list[str]] = {}
    for rule in rules:
        operations.setdefault(rule._replace(operation=""), []).append(rule.operation)
    for rule, names in operations.items():
        defaults = {"host": ANYWHERE, "permission": "allow"}
        if "*" not in rule.resource_name:  # the reader refuses a name such as pay* without its pattern type
            defaults["pattern_type"] = "literal"
        fields = rule._asdict() | {"operation": names}
        yield {name: value for name, value in fields.items() if value != defaults.get(name)}
