"""What a kind of resource declares, and the module in which each kind is declared.

Plans and journals name kinds and actions as text. A command imports only the kinds that its plan names.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.plugins import declarations, plugins

if TYPE_CHECKING:
    from logctl.admin.changes.action import AnyAction
    from logctl.admin.changes.consequence import Consequence
    from logctl.admin.changes.events import Remains
    from logctl.admin.changes.operation import Change, Plan, Step
    from logctl.admin.changes.preview import PreviewLine
    from logctl.admin.changes.preview_tables import PreviewTable
    from logctl.admin.changes.snapshot import Observe, Observer, Resource, Snapshot
    from logctl.admin.contexts.session import ClusterTarget, Session

Estimator = Callable[["Plan", "Session"], Iterable["Consequence"]]
"""Gets the whole plan, once, and a session with a deadline of its own. It only reads."""


class ResourceKind(NamedTuple):
    """A kind of resource that plans observe or change."""

    name: str
    actions: tuple[AnyAction, ...] = ()
    """Carry out the steps 'NAME.VERB'."""
    observe: Observer | None = None
    """Reads the states of such resources."""
    shown_by: str = "config list"
    """The command that shows such a resource."""
    consequences: tuple[Estimator, ...] = ()
    """Compute what follows from a change of such resources."""
    has_wide_consequences: bool = False
    """The consequences need several nouns, so `effects/estimators.py` lists them."""
    preview_table: Callable[[Plan], PreviewTable] | None = None
    """Makes a table of a plan with steps of this kind, where the states do not suffice."""
    changes_topics: bool = False
    """The steps create topics or change their settings, so their assessment needs a forecast."""
    undo_restores_data: bool = False
    """An undo by an action of this kind brings back what a destructive step has deleted."""
    needs_broker: bool = True
    service: str = ""
    """The HTTP service that holds the resources, which then need no broker."""
    previews_states: bool = True
    """False: only the steps of a preview show the change."""
    name_ends_at: str = ""
    """The operator confirms with the part of the resource's name before this character."""
    names_plan: bool = False
    """A plan with such a resource is confirmed by that resource's name alone."""
    implies: tuple[str, ...] = ()
    """The kinds that change along with this kind, and that a confirmation does not name."""
    applies_despite_failure: bool = False
    """A failed step may have taken effect, so an undo includes the step."""
    not_restored: tuple[str, ...] = ()
    """The fields of the state that the undo of a deletion cannot set, such as the type of a group."""
    check_new_plan: Callable[[Plan, Session], Plan] | None = None
    """Completes or refuses a new plan with steps of this kind, and may ask the cluster."""
    check_assessed: Callable[[Plan, Session], Plan] | None = None
    """Completes or refuses an assessed plan, unless the plan is resumed from the journal."""
    before_steps: Callable[[Plan, Session], None] | None = None
    """Records what a confirmed plan is about to do, in case its process is killed."""
    after_success: Callable[[Plan, Session], None] | None = None
    """Records what a plan has achieved, also a plan without steps."""
    check_aim: Callable[[Plan, Session], Iterable[Remains]] | None = None
    """Reads whether the operator's request is met (`changes/aims.py`)."""
    contested_by: str = ""
    """The kind of consequence which warns that a client keeps changing such a resource, and names the resource in the
    field NAME. The wanted state may then never be seen, so `check_aim` judges a step that the cluster has accepted."""
    check_undo: Callable[[Sequence[Change], Snapshot, ClusterTarget], None] | None = None
    """Refuses the undo of changes of this kind, with better advice than the general check."""
    undo_aims: Callable[[Plan], Mapping[str, Any]] | None = None
    """Returns the aims of a plan's undo, if the undo has changes of this kind."""
    fit_undo: Callable[[Plan, Snapshot], Plan] | None = None
    """Corrects a new undo with changes of this kind, where the reversed states and steps do not suffice."""
    skipped: Callable[[Plan, Session], Mapping[Resource, Consequence]] | None = None
    """Returns the resources that a plan with steps of this kind goes on without (`changes/skipped.py`)."""
    ended_sentence: str = ""
    """Such a resource can end without an operator. This is the result of a change that was to end it, with {name}."""
    ends_with_topic: bool = False
    """The resource is a part of the topic that begins its name. A plan skips it if that topic is deleted."""
    check_steps: Callable[[Plan, Session, Observe], Plan] | None = None
    """Refuses the due steps of any plan at a closed gate, or returns the plan with warnings."""
    preview_lines: Callable[[Step], Iterable[PreviewLine]] | None = None
    """Returns the lines that a preview shows below a step of this kind."""
    ruled_steps: Callable[[Step, Session], Iterable[Step]] | None = None
    """Returns the ordinary steps with the same effect, which a site's rules judge in the step's place."""
    temporary_settings: Mapping[str, str] | None = None
    """The settings that a step sets for a while, by name. A killed step leaves them behind, and can be resumed."""


class AddedConsequences(NamedTuple):
    """What a service adds to the consequences of a kind that is not its own."""

    assess: Estimator


_KAFKA: Final = {
    "acl": "logctl.admin.acls.kinds",
    "state-files": "logctl.admin.state.drift_guard",
    "sharing": "logctl.admin.team.switch",
    "setting-names": "logctl.admin.configs.setting_names",
    "group": "logctl.admin.groups.kinds",
    "member": "logctl.admin.groups.kinds",
    "compaction": "logctl.admin.compaction.compaction",
    "config": "logctl.admin.configs.changes",
    "copy": "logctl.admin.copying.kinds",
    "feature": "logctl.admin.nodes.features",
    "log": "logctl.admin.topics.delete_records",
    "partition": "logctl.admin.partitions.elections",
    "quota": "logctl.admin.quotas.consequences",
    "tier": "logctl.admin.tier.settings",
    "topic": "logctl.admin.topics.kinds",
    "move-facts": "logctl.admin.moves.past_rates",
    "replicas": "logctl.admin.moves.kinds",
    "replica-dir": "logctl.admin.moves.kinds",
    "move": "logctl.admin.moves.kinds",
    "min-isr": "logctl.admin.effects.writable_moves",
    "throttle-claims": "logctl.admin.moves.leftovers",
    "throttles": "logctl.admin.moves.owned_throttles",
    "moves": "logctl.admin.moves.reassignments",
    "throttle-access": "logctl.admin.moves.throttle_access",
    "broker": "logctl.admin.nodes.kinds",
    "voter": "logctl.admin.nodes.kinds",
    "node": "logctl.admin.nodes.kinds",
    "restart": "logctl.admin.nodes.kinds",
    "engine": "logctl.admin.nodes.kinds",
    "security": "logctl.admin.nodes.securing",
    "settings": "logctl.admin.nodes.stored_settings",
    "metadata-log": "logctl.admin.nodes.quorum_recovery",
    "process": "logctl.admin.nodes.start",
    "quorum": "logctl.admin.nodes.voters",
    "service": "logctl.admin.remote.kinds",
    "program": "logctl.admin.remote.kinds",
    "machine": "logctl.admin.remote.kinds",
    "unit": "logctl.admin.remote.kinds",
    "node-settings": "logctl.admin.remote.quorum_settings",
    "certificate": "logctl.admin.remote.renewal",
    "vote": "logctl.admin.remote.votes",
    "rules": "logctl.admin.rules.shared_rules",
    "repair": "logctl.admin.tier.repair",
    "restore": "logctl.admin.tier.restore_run",
    "tier-stores": "logctl.admin.tier.settings",
    "transaction": "logctl.admin.transactions.kinds",
    "open-transaction": "logctl.admin.transactions.transactions",
    "work": "logctl.admin.team.closing",
    "user": "logctl.admin.users.kinds",
    "token": "logctl.admin.users.kinds",
    "token-file": "logctl.admin.users.tokens",
    "login-settings": "logctl.admin.users.users",
}


@cache
def kind_modules() -> dict[str, str]:
    """Return the module that declares each kind, of Kafka and of the services, by the kind's name."""
    return _KAFKA | {name: module for plugin in plugins() for name, module in plugin.resources.items()}


def resource_kind(name: str) -> ResourceKind:
    """Import and return the kind of this name. A kind that is not declared has neither actions nor an observer."""
    module = kind_modules().get(name)
    return _kinds_in(module)[name] if module else ResourceKind(name)


def kind_of_action(action: str) -> ResourceKind:
    return resource_kind(action.partition(".")[0])


def plan_kinds(plan: Plan) -> list[ResourceKind]:
    """Return the kinds whose hooks apply to the plan."""
    names = [step.action.partition(".")[0] for step in plan.steps] + (["state-files"] if plan.state_files else [])
    return [resource_kind(name) for name in dict.fromkeys(names)]


def find_action(name: str) -> AnyAction | None:
    return next((action for action in kind_of_action(name).actions if action.name == name), None)


@cache
def _kinds_in(module: str) -> dict[str, ResourceKind]:
    return {kind.name: kind for kind in declarations(module, ResourceKind)}
