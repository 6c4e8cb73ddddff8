"""Changing settings: of topics, brokers, all brokers, groups, loggers, client metrics; the operation, and the action of
its step.

A change of one setting is an `Edit`: a value, a `Secret`, None to put it back to what is inherited, or entries to
`Append` to a list or `Subtract` from it. The cluster itself edits lists (IncrementalAlterConfigs, KIP-339), so that two
operators can add entries at the same time; the preview nevertheless shows the expected result.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.config_values import entries_of, same_value, unset_value_term
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan, Step, Undo
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest
from logctl.admin.configs.effects import setting_change, setting_effects
from logctl.admin.configs.listing import list_hint
from logctl.admin.configs.setting_names import OF_BROKERS, settings_known
from logctl.admin.contexts.session import Session
from logctl.client.admin.configs import (
    ALL_BROKERS,
    APPEND,
    DELETE,
    HIDDEN,
    SET,
    SUBTRACT,
    Config,
    Entity,
    alter_configs,
    describe_each,
)
from logctl.client.connection.client import Lost
from logctl.client.deadline import Deadline
from logctl.client.names import near_names, unknown_topics
from logctl.client.routing import Cluster
from logctl.client.setting_releases import release_hint
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed, UsageError
from logctl.security.secrets import Secret, looks_secret


class ConfigArguments(TypedDict, total=False):
    """The changes of one entity, or those of several under `each`."""

    kind: str
    name: str
    changes: Mapping[str, Any]
    each: list[ConfigArguments]


class Append(NamedTuple):
    """Add these entries to a list, those that are not in it yet."""

    entries: tuple[str, ...]


class Subtract(NamedTuple):
    """Take these entries out of a list, those that are in it."""

    entries: tuple[str, ...]


Edit = str | Secret | Append | Subtract | None


class ChangeSettings(NamedTuple):
    """Make the edits, by name of the setting, on the entity and on those in `also` alike."""

    entity: Entity
    changes: Mapping[str, Edit]
    also: tuple[Entity, ...] = ()

    @property
    def entities(self) -> tuple[Entity, ...]:
        return tuple(dict.fromkeys((self.entity, *self.also)))

    def wants(self) -> SnapshotRequest:
        topics = tuple(entity.name for entity in self.entities if entity.kind == "topic")
        # What is set for all brokers is listed alone; the possible settings come from one of them.
        setting_names = (OF_BROKERS,) if ALL_BROKERS in self.entities else ()
        return SnapshotRequest(topics, near=True, settings=self.entities, resources=setting_names)

    def check(self) -> None:
        """Check the arguments without a request to the cluster. Raises UsageError."""
        for entity in self.entities:
            entity.check()
        if not self.changes:
            raise UsageError("no setting was named")
        for name, edit in self.changes.items():
            if isinstance(edit, Append | Subtract) and not edit.entries:
                raise UsageError(f"{name}: no value was given to append to or subtract from the setting's list")

    def plan(self, snapshot: Snapshot) -> Plan:
        self.check()
        snapshot.raise_any_failure()
        missing = [entity.name for entity in self.entities if entity not in snapshot.settings]
        if missing:
            raise unknown_topics(missing, snapshot.names)
        of_a_broker = settings_known(snapshot, OF_BROKERS)
        parts = [_Part(entity, self.changes, snapshot.settings[entity], of_a_broker) for entity in self.entities]
        for part in parts:
            part.refuse_typos()
        title = f"change settings of {self._named()}"
        notes = tuple(note for part in parts for note in part.notes())
        unlisted = tuple(entry for part in parts for entry in part.unlisted_settings())
        open_parts = [part for part in parts if part.needed]
        if not open_parts:
            return Plan(title, notes=notes, consequences=unlisted)
        changes = tuple(part.change() for part in open_parts)
        steps = _steps(open_parts)
        return Plan(title, changes, steps, notes, consequences=unlisted, wants=self.wants()._replace(resources=()))

    def _named(self) -> str:
        more = len(self.entities) - 1
        return f"{self.entity} and {more} more" if more else str(self.entity)


class _Part:
    """What the edits come to on one entity: `needed` are those that change something. `of_a_broker`: the settings of
    any one broker, which show the cluster-wide settings that are not in `configs`."""

    def __init__(
        self, entity: Entity, edits: Mapping[str, Edit], configs: Iterable[Config], of_a_broker: Iterable[Config] = ()
    ) -> None:
        self.entity = entity
        self.edits = edits
        self.known = {config.name: config for config in configs}
        self.names = {*self.known, *(config.name for config in of_a_broker if entity == ALL_BROKERS)}
        self.needed = {name: edit for name, edit in edits.items() if not self._holds_already(name, edit)}

    def _holds_already(self, name: str, edit: Edit) -> bool:
        config = self.known.get(name)
        if isinstance(edit, Append | Subtract):
            entries = self._entries(name)
            return entries is not None and not _effective_entries(edit, entries)
        if config is None or not config.is_set:
            return edit is None
        if config.sensitive or not isinstance(edit, str):
            return False
        return same_value(name, config.type, config.value, edit)

    def _entries(self, name: str) -> list[str] | None:
        """Return the list as an edit finds it; None if it is not reported. Raises OperationFailed when it is no
        list."""
        config = self.known.get(name)
        if config is None:
            return None
        if config.type not in ("list", "unknown"):
            raise OperationFailed(
                f"{name} is not a list setting, so entries cannot be appended or subtracted",
                f"run {Command('config set')} to replace the setting's whole value",
            )
        held = config.value if config.is_set else config.default
        return None if held is None else entries_of(held)

    def change(self) -> Change:
        before = {name: self._before(name) for name in self.needed}
        after = {name: self._after(name, edit) for name, edit in self.needed.items() if self._is_foreseen(name, edit)}
        return Change(Resource(*self.entity), {"configs": before}, {"configs": after})

    def _before(self, name: str) -> str | None:
        config = self.known.get(name)
        return config.shown if config is not None and config.is_set else None

    def _is_foreseen(self, name: str, edit: Edit) -> bool:
        if isinstance(edit, Append | Subtract):
            return self._entries(name) is not None
        return edit is not None or self.entity.kind != "broker-logger"  # a logger always reports a level

    def _after(self, name: str, edit: Edit) -> str | Secret | None:
        if not isinstance(edit, Append | Subtract):
            return self._concealed(name, edit)
        entries, meant = self._entries(name) or [], _effective_entries(edit, self._entries(name) or [])
        kept = entries + meant if isinstance(edit, Append) else [one for one in entries if one not in meant]
        return ",".join(kept)

    def _concealed(self, name: str, edit: str | Secret | None) -> str | Secret | None:
        return Secret(edit) if isinstance(edit, str) and self._is_secret(name) else edit

    def _is_secret(self, name: str) -> bool:
        config = self.known.get(name)
        # Of a name that no broker knows, Apache Kafka hides the value; that alone makes no secret of it here.
        return (config is not None and config.sensitive and config.type == "password") or looks_secret(name)

    def arguments(self) -> ConfigArguments:
        return config_arguments(self.entity, {name: self._argument(name) for name in self.needed})

    def _argument(self, name: str) -> Any:
        edit = self.needed[name]
        if isinstance(edit, Append):
            return {"append": list(edit.entries)}
        if isinstance(edit, Subtract):
            return {"subtract": list(edit.entries)}
        return self._concealed(name, edit)

    def sentence(self) -> str:
        given = [f"{name}={self._concealed(name, edit)}" for name, edit in self._plain() if edit is not None]
        dropped = [name for name, edit in self._plain() if edit is None]
        parts = [f"set {', '.join(given)}"] if given else []
        parts += [f"reset {', '.join(dropped)} to the {unset_value_term(self.entity.kind)}"] if dropped else []
        for name, edit in self.needed.items():
            if isinstance(edit, Append):
                parts.append(f"append {', '.join(edit.entries)} to {name}")
            elif isinstance(edit, Subtract):
                parts.append(f"remove {', '.join(edit.entries)} from {name}")
        return f"{' and '.join(parts)} on {self.entity}"

    def _plain(self) -> list[tuple[str, str | Secret | None]]:
        return [(name, edit) for name, edit in self.needed.items() if not isinstance(edit, Append | Subtract)]

    def restored(self) -> dict[str, str | None] | None:
        """Return the earlier values by name, or None if a setting is a secret."""
        before = {name: self._before(name) for name in self.needed}
        return None if HIDDEN in before.values() else before

    def notes(self) -> list[str]:
        return [self._note(name, edit) for name, edit in self.edits.items() if name not in self.needed]

    def _note(self, name: str, edit: Edit) -> str:
        if edit is None:
            return f"{name} is not set on {self.entity}"
        if isinstance(edit, Append):
            return f"{name} on {self.entity} already contains {', '.join(edit.entries)}"
        if isinstance(edit, Subtract):
            return f"{name} on {self.entity} does not contain {' or '.join(edit.entries)}"
        return f"{name} is already {self._concealed(name, edit)} on {self.entity}"

    def _is_listed(self, name: str) -> bool:
        """Return whether the entity has this setting, or its settings are unknown."""
        return not self.names or name in self.names or name in _LISTED_WHEN_SET

    def _near(self, name: str) -> str:
        if hint := release_hint(name):
            return hint
        near = near_names(name, self.names)
        return f"did you mean the setting {' or '.join(near)}?" if near else ""

    def refuse_typos(self) -> None:
        """Raises OperationFailed for a setting that is to be taken away, or entries of it, and that does not exist."""
        for name, edit in self.edits.items():
            if (edit is None or isinstance(edit, Subtract)) and not self._is_listed(name):
                hint = self._near(name) or list_hint()
                raise OperationFailed(f"{self.entity} {self.entity.has} no setting {name}", hint)

    def _without_prefix(self, name: str) -> str:
        """Return the name without a listener's prefix. A broker lists a setting of one of its listeners only once it is
        set."""
        found = re.fullmatch(r"listener\.name\.([^.]+)\.(?:(?:plain|scram-[^.]+|gssapi|oauthbearer)\.)?(.+)", name)
        listeners = self.known.get("listeners")
        names = re.findall(r"([\w-]+)://", (listeners.value or "").lower()) if listeners else []
        return found[2] if found and found[1] in names else name

    def unlisted_settings(self) -> list[Consequence]:
        """Return a warning for each name that the cluster does not list: it may refuse or ignore that setting."""
        lists = "lists" if self.entity.has == "has" else "list"
        return [
            warning("setting-unlisted", f"{self.entity} {lists} no setting {name}", self._near(name), setting=name)
            for name, edit in self.edits.items()
            if edit is not None and not self._is_listed(name) and not self._is_listed(self._without_prefix(name))
        ]


_LISTED_WHEN_SET: Final = (
    "leader.replication.throttled.rate",
    "follower.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
)
"""Settings of brokers that Apache Kafka lists only where they are set."""


def _effective_entries(edit: Append | Subtract, entries: list[str]) -> list[str]:
    """Return the entries of the edit that make a difference to the list."""
    return [one for one in edit.entries if (one in entries) == isinstance(edit, Subtract)]


def _steps(parts: list[_Part]) -> tuple[Step, ...]:
    """Return one step for each broker that alone can change its settings, and one step for everything else."""
    common = [part for part in parts if part.entity.broker is None]
    steps = [_step([part]) for part in parts if part.entity.broker is not None]
    return (*([_step(common)] if common else []), *steps)


def _step(parts: list[_Part]) -> Step:
    sentence = "; ".join(part.sentence() for part in parts)
    return Step(
        change_settings.name,
        sentence,
        _gathered([part.arguments() for part in parts]),
        about=tuple(Resource(*part.entity) for part in parts),
        undo=_undo(parts),
    )


def config_arguments(entity: Entity, changes: Mapping[str, Any]) -> ConfigArguments:
    return {"kind": entity.kind, "name": entity.name, "changes": changes}


def _gathered(each: list[ConfigArguments]) -> ConfigArguments:
    return each[0] if len(each) == 1 else {"each": each}


def _undo(parts: list[_Part]) -> Undo | None:
    restored = [part.restored() for part in parts]
    if None in restored:
        return None
    each = [config_arguments(part.entity, before or {}) for part, before in zip(parts, restored, strict=True)]
    sentences = [
        f"{', '.join(_back(part.entity, name, value) for name, value in (before or {}).items())} on {part.entity}"
        for part, before in zip(parts, restored, strict=True)
    ]
    return Undo(change_settings.name, f"restore {'; '.join(sentences)}", _gathered(each))


def _back(entity: Entity, name: str, value: str | None) -> str:
    return f"{name} (to the {unset_value_term(entity.kind)})" if value is None else f"{name}={value}"


# -- the action --------------------------------------------------------------------------------------------------------


@action(
    "config.change",
    setting_effects,
    setting_change,
    apis=("IncrementalAlterConfigs",),
    words="change settings",
    validates=True,
    is_restorable=True,
    sets_at_once=True,
    tabled_as="settings",
)
def change_settings(session: Session, arguments: ConfigArguments, dry: bool) -> dict[Any, LogctlError | None]:
    """Change the settings of one entity or of several. `dry`: the brokers validate only."""
    wanted = {Entity(part["kind"], part["name"]): part["changes"] for part in arguments.get("each") or [arguments]}
    return alter_settings(session.cluster, wanted, session.deadline, dry)


def alter_settings(
    cluster: Cluster, wanted: Mapping[Entity, Mapping[str, Any]], deadline: Deadline, dry: bool
) -> dict[Any, LogctlError | None]:
    """Send the changes of each entity, and return the outcome by resource. `dry`: the broker validates only."""
    changes = {entity: {name: _altered(name, edits[name]) for name in edits} for entity, edits in wanted.items()}
    refusals, missing = alter_configs(cluster, changes, deadline, validate_only=dry)
    for entity, refusal in refusals.items():
        if refusal is not None and _has_static(cluster, entity, wanted[entity], deadline):
            refusal.hint = _restart_hint(entity, wanted[entity])
    return {
        Resource(*entity): _in_doubt(missing[entity]) if entity in missing else refusals[entity] for entity in wanted
    }


def _has_static(cluster: Cluster, entity: Entity, names: Collection[str], deadline: Deadline) -> bool:
    """Return whether a broker reports one of these settings as read-only; False for other entities than brokers."""
    if entity != ALL_BROKERS and entity.kind != "broker":
        return False
    brokers = [Entity("broker", str(node_id)) for node_id in cluster.brokers] if entity == ALL_BROKERS else [entity]
    try:
        answers = describe_each(cluster, brokers[:1], deadline, list(names)).answers
    except LogctlError:
        return False
    return any(config.read_only for configs in answers.values() for config in configs if config.name in names)


def _restart_hint(entity: Entity, edits: Mapping[str, Any]) -> str:
    words = []
    for name, edit in edits.items():
        value = edit if isinstance(edit, str) and not looks_secret(name) else "VALUE"
        words += ["--unset", name] if edit is None else ["-c", f"{name}={value}"]
    nodes = "--rolling" if entity.broker is None else entity.broker
    return (
        f"for the nodes of `logctl up`, run {Command(t'node restart {nodes} {words}')}; for other nodes, change "
        f"their settings files, with {Command('node install')} if that command set them up"
    )


def _in_doubt(error: LogctlError) -> LogctlError:
    """Return why a broker could not be asked. Raises DeadlineExceeded when the broker may have acted all the same."""
    if isinstance(error, Lost | DeadlineExceeded):
        raise DeadlineExceeded(f"{error.message}; it is unknown whether the settings were changed", error.hint)
    return error


def _altered(name: str, value: Any) -> tuple[int, str | None]:
    """Return the kind of change and the value, as the protocol has them. Raises UsageError for a secret that a plan in
    a file left out."""
    if value is None:
        return DELETE, None
    if isinstance(value, Mapping):
        [(verb, entries)] = value.items()
        return (APPEND if verb == "append" else SUBTRACT), ",".join(entries)
    if isinstance(value, Secret):
        return SET, value.reveal()
    if value == HIDDEN:
        raise UsageError(
            f"the plan does not contain the value of {name}: plans never store secrets",
            f"do not apply the saved plan: run the original command again, and give {name} in that command",
        )
    return SET, value


CONFIG_KIND: Final = ResourceKind(
    "config",
    actions=(change_settings,),
    changes_topics=True,
    has_wide_consequences=True,
)
