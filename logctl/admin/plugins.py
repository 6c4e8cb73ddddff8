"""The list of services, and the records with which a service declares what it adds to the suite.

Each service has a module `plugin` with one `PLUGIN`. Most commands read all declarations, so a declaration imports only
this module, and names its code as text: 'package.module' or 'package.module:function', imported on use by `load`.
A name with a leading dot is relative to the package of the services: '.NAME.admin.catalogue'.
"""

# No `from __future__ import annotations` here: with it, each field of a record costs a compilation at start-up.
from collections.abc import Callable, Mapping
from functools import cache
from importlib import import_module
from types import MappingProxyType
from typing import Any, Final, NamedTuple

_PACKAGE: Final = "logctl.services"
SERVICES: Final = ["registry", "connect", "sql", "mirror", "backup", "exporter"]
"""The folders of the services. Health checks, flags and dashboard views follow this order."""


class ServiceKind(NamedTuple):
    """An HTTP service whose address a flag, a variable or a context gives (`contexts/services.py`)."""

    name: str
    """Also the flag, and the kind of the local service."""
    title: str
    prefix: str
    """Of the service's client properties."""
    example_url: str
    flag_help: str
    flag_of: tuple[str, ...]
    """The nouns and commands that have the flag."""
    in_remedies_of: tuple[str, ...] = ()
    """The nouns whose remedies repeat the flag."""
    metavar: str = "URL,..."
    cluster_id_at: tuple[str, ...] = ()
    """The path whose document has the id of the service's Kafka cluster, then the keys that lead to the id."""
    is_shared: bool = False
    """The service may serve several clusters, and need not report an id."""
    identity_name: str = "service"
    """What distinguishes two local services of this kind, such as their topic."""
    identity_option: tuple[str, ...] = ()
    """The words of the service's `run` command that set the identity `{}`."""

    @property
    def variable(self) -> str:
        return f"LOGCTL_{self.name.upper()}_URL"


class RuledAction(NamedTuple):
    """An action that a site's rules refuse for a protected resource. `argument` of the step has the names of the
    resources of this `kind`."""

    action: str
    kind: str
    argument: str
    is_deletion: bool = False


class ResourceKind(NamedTuple):
    """A kind of resource that plans observe or change."""

    name: str
    actions: str = ""
    """The module whose ACTIONS carry out the steps 'NAME.VERB'."""
    observe: str = ""
    """The `snapshot.Observer` of such resources. A name without a module lies in the module of the actions."""
    shown_by: str = "config list"
    """The command that shows such a resource."""
    consequences: tuple[str, ...] = ()
    """The functions that compute what follows from a change of such resources (`consequences.assessment.Assessor`)."""
    preview_table: str = ""
    """The function that makes a table of a plan with steps of this kind, where the states do not suffice."""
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
    changes_cluster: bool = True
    """False: a plan with only such steps does not count as the 'last' change."""
    applies_despite_failure: bool = False
    """A failed step may have taken effect, so an undo includes the step."""
    not_restored: tuple[str, ...] = ()
    """The fields of the state that the undo of a deletion cannot set, such as the type of a group."""
    check_new_plan: str = ""
    """(plan, session) -> plan. Completes or refuses a new plan with steps of this kind, and may ask the cluster."""
    check_aim: str = ""
    """(plan, session) -> `Remains` events. Reads whether the operator's request is met (`changes/aims.py`)."""
    contested_by: str = ""
    """The kind of consequence which warns that a client keeps changing such a resource, and names the resource in the
    field NAME. The wanted state may then never be seen, so `check_aim` judges a step that the cluster has accepted."""
    check_undo: str = ""
    """(changes, snapshot). Refuses the undo of changes of this kind, with better advice than the general check."""
    check_stored_steps: str = ""
    """(steps, session, id of the undone plan or None). Refuses steps from a file or the journal that no longer fit."""
    preview_lines: str = ""
    """(step) -> the lines that a preview shows below a step of this kind."""
    ruled_actions: tuple[RuledAction, ...] = ()
    """The actions of a service from which a site can protect resources (`rules/affected.py`)."""
    ruled_steps: str = ""
    """(step, session) -> the ordinary steps with the same effect, which a site's rules judge in the step's place."""
    temporary_settings: str = ""
    """The settings that a step sets for a while, by name. A killed step leaves them behind, and can be resumed."""

    @property
    def observer(self) -> str:
        """The full name of the observer."""
        return self.observe if ":" in self.observe else f"{self.actions}:{self.observe}"


class ServiceCheck(NamedTuple):
    """A health check that runs only where the cluster has the service; see `causes/services.py`."""

    name: str
    title: str
    findings: str
    """(session, view, *, is_named) -> findings, or None if the cluster has no such service."""
    causes: str = ""
    """(unexplained findings) -> causes. The findings that are left get a general cause."""
    cause_kinds: tuple[str, ...] = ()
    """The kinds of these causes, besides the general kinds, in the order of listing."""
    incident_titles: tuple[str, ...] = ()
    """The titles of such a cause while it is recovering and when it is resolved: '{Subject} had failed'."""
    target_arguments: tuple[str, ...] = ()
    """The arguments of its remedies that name the changed resource."""


class ServiceCommand(NamedTuple):
    """A first word of the shell, with its `summary` of one line under a `heading` of `logctl --help`."""

    word: str
    summary: str
    heading: str = ""
    parent: str = ""
    """In place of a heading: the command below which the word is listed (`command_nesting.py`)."""
    catalogue: str = ""
    """The module with the noun's reads and changes (`changes/registry.py`)."""
    shell: str = ""
    """The module whose `register(app)` adds the word, if the shell has commands or flags of its own."""
    actions: str = ""
    """If the word itself is a command with --plan: the actions of its steps, as for `@change`."""
    secret_verbs: tuple[str, ...] = ()
    """The verbs whose arguments may hold a secret, and are left out of the journal."""
    needs_broker: bool = True
    verbs_without_broker: tuple[str, ...] = ()
    runs_between_clusters: bool = False
    """`logctl WORD run` names its clusters with options of its own."""
    to_names: str = ""
    """If the reads and changes take --to in place of -b or -C: what to call that cluster."""


class ViewEntry(NamedTuple):
    """A view of the dashboard. `module`: in `tui/screens`, with a class VIEW. `about`: a sentence for help and palette.
    `named_in`: the views that list what the argument may name, by what stands before the name."""

    module: str
    aliases: tuple[str, ...]
    about: str
    named_in: Mapping[str, str] = MappingProxyType({})


class StateSection(NamedTuple):
    """A section of state files. With `export` it is a list that a scope can name, and otherwise a single entry."""

    name: str
    noun: str
    """What messages call an entry."""
    read: str
    """(entry) -> its declarations."""
    operations: str
    """(operations, session, declared, *, delete, needs_secrets): adds to `state.plan.ServiceOperations`."""
    export: str = ""
    """(session, scope, exported) -> sections by name."""
    service: ServiceKind | None = None
    """An export of everything leaves the section out if this service's address is not known."""


class StateTopic(NamedTuple):
    """A topic that holds the state of a service, though brokers do not mark it as internal."""

    role: str
    """What the description of a local service, and the format in `client/service_records.py`, call the topic."""
    text: str
    """What the topic holds."""
    loss: str
    """The effect of losing records."""
    growth: str
    """The effect of more partitions."""
    pattern: str = ""
    """Names that are reserved for the service, as a regular expression. Other topics are judged by their records."""


class QueryField(NamedTuple):
    """A field of a playbook's check whose result the condition reads as `rows`."""

    name: str
    description: str
    read: str
    """(the field's text or template) -> a `playbooks.model.RowsQuery`."""


class Plugin(NamedTuple):
    """What one service adds to the suite."""

    commands: tuple[ServiceCommand, ...] = ()
    views: Mapping[str, ViewEntry] = MappingProxyType({})
    address: ServiceKind | None = None
    resources: tuple[ResourceKind, ...] = ()
    state_sections: tuple[StateSection, ...] = ()
    topics: tuple[StateTopic, ...] = ()
    group_prefix: str = ""
    """The constant with which the names of the service's groups begin. Such a group never counts as idle."""
    query_fields: tuple[QueryField, ...] = ()
    check: ServiceCheck | None = None
    consequences: Mapping[str, str] = MappingProxyType({})
    """By a kind of resource that is not the service's own, a function as in `ResourceKind.consequences`."""
    filter_backlogs: str = ""
    """(cluster, topics, backlogs, deadline) -> the backlogs of groups that are a fault."""
    amend_group_cause: str = ""
    """(cause, group): replaces the cause's hint and remedies if the group belongs to the service."""
    grant_warnings: str = ""
    """(the ACLs to add, the present ACLs) -> warnings about what the new ACLs open through the service."""
    metrics: str = ""
    """The module with the service's ALERTS and PANELS for `logctl metrics setup`."""
    plan_saving: str = ""
    """(plan, session) -> plan. In a context with a backup store, adds SAVE_FIRST to the steps that delete records."""
    save_first: str = ""
    """(session, the value of SAVE_FIRST) -> events. Runs before such a step, which is not sent after an error."""
    saved_hint: str = ""
    """(the values of SAVE_FIRST) -> the hint of a refused undo, which says how to get the saved records back."""


@cache
def plugins() -> tuple[Plugin, ...]:
    """Return the declarations of all services."""
    return tuple(load(f".{folder}.plugin:PLUGIN") for folder in SERVICES)


@cache
def service_commands() -> dict[str, ServiceCommand]:
    """Return the commands of all services, by word."""
    return {command.word: command for plugin in plugins() for command in plugin.commands}


def load(name: str) -> Any:
    """Import and return the module, or the module's attribute, that a declaration names."""
    path, _, attribute = name.partition(":")
    module = import_module(path, _PACKAGE)
    return getattr(module, attribute) if attribute else module


def hooks(field: Callable[[Plugin], str]) -> list[Any]:
    """Import and return what each service names in an optional field of its declaration."""
    return [load(name) for name in map(field, plugins()) if name]


def needs_broker(command: str, *, has_topic: bool) -> bool:
    """Return whether a command, such as 'topic list', needs a broker. Others use only a service or an object store."""
    if command in ("tier list", "tier restore"):
        return has_topic
    noun, _, verb = command.partition(" ")
    service = service_commands().get(noun)
    return service is None or (service.needs_broker and verb not in service.verbs_without_broker)
