"""`logctl node restart -c`: stores settings in a data folder, and restarts its nodes one after the other.

The settings are checked as a start checks them before anything is stored, so that a wrong value stops no node. The
restarts are always planned, because stored settings do not show whether the nodes run with them.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Outcomes
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.configs.file_defaults import FILE_DEFAULTS, file_defaults_change, spellings
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.overridden_settings import RunningSettings, overrides
from logctl.admin.nodes.restart import RestartNodes
from logctl.client.admin.configs import Entity, describe_each
from logctl.common.advice import Command
from logctl.common.amounts import plain_setting
from logctl.common.errors import UsageError
from logctl.local import local_nodes, start_options
from logctl.local.local_cluster import load_layout
from logctl.local.node_engines import engine_of, load_engines
from logctl.local.node_settings import OF_QUORUM, UNIQUE
from logctl.local.setting_checks import check_setting_for
from logctl.local.start_flags import StartChoice, refuse_other_store
from logctl.local.start_options import StartOptions
from logctl.security.secrets import HIDDEN, Secret, looks_secret

_KIND: Final = "settings"
_ALL: Final = "all"
_NOT_IN_TURN: Final = UNIQUE | OF_QUORUM | {"listener.security.protocol.map", "ssl.mode"}
"""A node with another value could not be found again, or could not reach the nodes that still run."""

Edits = Mapping[str, str | Secret | None]
"""By the name of a setting; None removes the setting."""


class StoreArguments(TypedDict):
    folder: str
    node_ids: list[int]  # empty for all nodes
    changes: Mapping[str, Any]


def edits_of(settings: Mapping[str, str | Secret], unset: tuple[str, ...]) -> Edits:
    """Return the edits of -c and --unset. Raises UsageError."""
    if both := sorted(settings.keys() & set(unset)):
        raise UsageError(f"{both[0]} is named by both -c and --unset", "give only one of these options for a setting")
    if fixed := sorted(_NOT_IN_TURN.intersection((*settings, *unset))):
        raise UsageError(
            f"{fixed[0]} cannot be changed by restarting the nodes in turn",
            f"use {Command('node secure')} for TLS and logins; for other settings, run `logctl down`, then `logctl up "
            "-c`",
        )
    edits: dict[str, str | Secret | None] = dict.fromkeys(unset)
    for name, value in settings.items():
        text = _text(value)
        edits[name] = Secret(text) if looks_secret(name) else plain_setting(name, text)
    return edits


def _text(value: str | Secret) -> str:
    return value.reveal() if isinstance(value, Secret) else value


def edited(options: StartOptions, node_ids: list[int], edits: Edits) -> StartOptions:
    """Return the options with the edits, for these nodes or else for all. Raises UsageError."""
    given = {name: _text(value) for name, value in edits.items() if value is not None}
    removed = [name for name in edits if name not in given]
    if not node_ids:
        return options.without(removed).with_settings(given)
    for node_id in node_ids:
        own = StartOptions(settings=options.of_nodes.get(node_id, {}))
        if shared := [name for name in removed if name in options.settings and name not in own.settings]:
            raise UsageError(f"--unset {shared[0]}: the setting is stored for all nodes", "give --rolling, and no ids")
        of_nodes = {**options.of_nodes, node_id: own.without(removed).with_settings(given).settings}
        options = options._replace(of_nodes={key: settings for key, settings in of_nodes.items() if settings})
    return options


def checked_options(folder: Path, node_ids: list[int], edits: Edits) -> StartOptions:
    """Return the folder's options with the edits, if all nodes could start with them. Raises LogctlError."""
    before = start_options.load(folder)
    chosen = StartChoice(edited(before, node_ids, edits), frozenset(edits))
    refuse_other_store(folder, before, chosen.options)
    engines = load_engines(folder)
    for node in local_nodes.nodes_in(folder):
        entries = chosen.entries(node.node_id)
        for entry in entries:
            if entry.name in edits:
                check_setting_for(engines.of(node.node_id), entry.name, entry.text, entry.place)
        if engine_of(folder) == "apache":
            from logctl.local.apache.layout import given

            given([entry for entry in entries if entry.name in edits])
    if layout := load_layout(folder):
        from logctl.local.bundled.several_nodes import start_of

        for member in layout.members:
            start_of(folder, layout, member, chosen)
    return chosen.options


def override_warnings(
    options: StartOptions, node_ids: list[int], edits: Edits, running: RunningSettings
) -> tuple[str, ...]:
    """Return a warning for each new value that will have no effect on these nodes. `options` include the edits."""
    wanted = {name: edit for name, edit in edits.items() if isinstance(edit, str)}
    warnings = []
    for node_id in node_ids:
        stored = options.of(node_id)
        for override in overrides(wanted, stored, running.reaching(node_id)):
            if override.source == "settings file":
                warnings.append(
                    f"{override.name}={override.wanted} has no effect, because the data folder also stores "
                    f"{override.winner}={override.value}: set {override.winner} instead"
                )
            else:
                warnings.append(override.sentence(f"node {node_id}", node_id))
    return tuple(dict.fromkeys(warnings))


class RestartWithSettings(NamedTuple):
    """`node_ids`: the nodes that get the settings as their own; empty for all nodes. `running`: the values that the
    first broker has now. `overridden`: the warnings about values that will have no effect."""

    restart: RestartNodes
    node_ids: list[int]
    edits: Edits
    running: Mapping[str, str] = {}
    overridden: tuple[str, ...] = ()

    @classmethod
    def of(cls, session: Session, restart: RestartNodes, edits: Edits, *, for_all: bool) -> RestartWithSettings:
        """Raises LogctlError for settings that a node could not start with."""
        ids = sorted(node.node_id for node in restart.nodes)
        options = checked_options(Path(restart.folder), [] if for_all else ids, edits)
        brokers = [Entity("broker", str(node_id)) for node_id in sorted(session.cluster.brokers)]
        asked = [entity for entity in brokers if int(entity.name) in ids] or brokers[:1]
        names = {spelling for name in edits for spelling in spellings(name)}
        answers = describe_each(session.cluster, asked, session.deadline, sorted(names)).answers
        found = {int(entity.name): {one.name: one for one in configs} for entity, configs in answers.items()}
        configs = [one for node_id in ids for one in found.get(node_id, {}).values() if one.name in edits]
        running = {one.name: one.value for one in reversed(configs) if one.value and not looks_secret(one.name)}
        warnings = override_warnings(options, ids, edits, RunningSettings(found))
        overridden = tuple(warnings)
        return cls(restart, [] if for_all else ids, edits, running, overridden)

    def check(self) -> None:
        """The request has checked the arguments."""

    def wants(self) -> SnapshotRequest:
        wants = self.restart.wants()
        return wants._replace(resources=(*wants.resources, *_resources(self.restart.folder, self.node_ids)))

    def plan(self, snapshot: Snapshot) -> Plan:
        restarts, folder = self.restart.plan(snapshot), self.restart.folder
        resources = _resources(folder, self.node_ids)
        after = {name: HIDDEN if isinstance(edit, Secret) else edit for name, edit in self.edits.items()}
        changes = []
        for resource in resources:
            stored = (snapshot.states[resource] or {})["configs"]
            changes.append(
                Change(resource, {"configs": {name: stored.get(name) for name in after}}, {"configs": after})
            )
        parts = [self._edit_text(name, text) for name, text in after.items()]
        arguments = StoreArguments(folder=folder, node_ids=self.node_ids, changes=self.edits)
        store = Step(store_settings.name, f"{', '.join(parts)} in data folder {folder}", arguments, about=resources)
        return restarts._replace(
            title=f"change stored settings, and {restarts.title}",
            changes=(*changes, *restarts.changes),
            steps=(store, *map(self._with_topic_defaults, restarts.steps)),
            consequences=(
                *restarts.consequences,
                *(warning("node-setting-overridden", text) for text in self.overridden),
            ),
            wants=SnapshotRequest(resources=self.wants().resources),
        )

    def _with_topic_defaults(self, restart: Step) -> Step:
        """Return the step with what its node's topics inherit anew, so that the preview names deleted records."""
        node_id, before = int(restart.arguments["node_id"]), start_options.load(Path(self.restart.folder))
        change = file_defaults_change(
            node_id, before.of(node_id), edited(before, self.node_ids, self.edits).of(node_id)
        )
        return restart._replace(arguments={**restart.arguments, FILE_DEFAULTS: change}) if change else restart

    def _edit_text(self, name: str, text: str | None) -> str:
        now = f" (now {self.running[name]})" if name in self.running else ""
        return f"remove {name}{now}" if text is None else f"store {name}={text}{now}"


def _resources(folder: str, node_ids: list[int]) -> tuple[Resource, ...]:
    return tuple(Resource(_KIND, f"{owner}@{folder}") for owner in list(map(str, node_ids)) or [_ALL])


def observe_settings(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Return the stored settings, without secrets. A name is all@FOLDER or ID@FOLDER."""
    states: dict[str, State] = {}
    for name in names:
        owner, _, folder = name.partition("@")
        options = start_options.load(Path(folder))
        if owner != _ALL:
            options = StartOptions(settings=options.of_nodes.get(int(owner), {}))
        states[name] = {"configs": options.shown()}
    return ObservedStates(states, {})


@action("settings.store")
def store_settings(session: Session, arguments: StoreArguments, dry: bool) -> Outcomes:
    """Store the settings for the next start of the nodes. They are checked again, because a plan may be old."""
    folder, node_ids = Path(arguments["folder"]), list(map(int, arguments["node_ids"]))
    if hidden := [name for name, edit in arguments["changes"].items() if edit == HIDDEN]:
        raise UsageError(
            f"the plan does not contain the value of {hidden[0]}: plans never store secrets",
            "do not apply the saved plan: run the original command again",
        )
    if dry:
        return {}
    start_options.save(folder, checked_options(folder, node_ids, arguments["changes"]))
    return dict.fromkeys(_resources(str(folder), node_ids))


SETTINGS_KIND: Final = ResourceKind(
    _KIND,
    actions=(store_settings,),
    observe=observe_settings,
    changes_topics=True,
    has_wide_consequences=True,
    shown_by="node status",
    name_ends_at="@",
)
