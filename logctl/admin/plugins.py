"""The list of services, and the records with which a service declares what it adds to the suite.

Each service has a module `plugin` with one `PLUGIN`. Most commands read all declarations, so a declaration imports only
this module. Functions stand in typed records beside their code, such as a `ResourceKind`. The `Plugin` names only the
module of such a record, which `declaration` imports on use.
A name with a leading dot is relative to the package of the services: '.NAME.admin.catalogue'.
"""

# No `from __future__ import annotations` here: with it, each field of a record costs a compilation at start-up.
from collections.abc import Callable, Mapping
from functools import cache
from importlib import import_module
from types import MappingProxyType, ModuleType
from typing import Final, NamedTuple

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


class ServiceCheck(NamedTuple):
    """A health check that runs only where the cluster has the service; see `causes/services.py`."""

    name: str
    title: str
    module: str
    """The module with the `HealthReader`."""
    cause_kinds: tuple[str, ...] = ()
    """The kinds of the check's causes, besides the general kinds, in the order of listing."""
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
    """A section of state files."""

    name: str
    noun: str
    """What messages call an entry."""
    module: str
    """The module with the service's `StateFormat`."""
    is_list: bool = True
    """A list is exported, and a scope can name it. False: the section is a single entry."""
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
    module: str
    """The module with the `QueryReader`."""


class ServiceRight(NamedTuple):
    """ACLs of a service's user in a secured data folder. `operations`: separated by blanks."""

    operations: str
    resource_type: str
    name: str
    pattern_type: str = "literal"
    permission: str = "allow"


class Plugin(NamedTuple):
    """What one service adds to the suite."""

    commands: tuple[ServiceCommand, ...] = ()
    views: Mapping[str, ViewEntry] = MappingProxyType({})
    address: ServiceKind | None = None
    resources: Mapping[str, str] = MappingProxyType({})
    """The module with each `ResourceKind`, by the kind's name."""
    kinds_outside_cluster: tuple[str, ...] = ()
    """A plan with only steps of these kinds does not count as the 'last' change."""
    ruled_actions: tuple[RuledAction, ...] = ()
    """The actions from which a site can protect resources (`rules/violations.py`)."""
    state_sections: tuple[StateSection, ...] = ()
    topics: tuple[StateTopic, ...] = ()
    group_prefix: str = ""
    """The text with which the names of the service's groups begin. Such a group never counts as idle."""
    query_fields: tuple[QueryField, ...] = ()
    check: ServiceCheck | None = None
    consequences: Mapping[str, str] = MappingProxyType({})
    """By a kind of resource that is not the service's own, the module with the `AddedConsequences`."""
    backlog_filter: str = ""
    """The module with the `BacklogFilter`."""
    group_advice: str = ""
    """The module with the `GroupAdvice`."""
    grant_check: str = ""
    """The module with the `GrantCheck`."""
    metrics: str = ""
    """The module with the service's `ServiceMetrics` for `logctl metrics setup`."""
    deletion_backup: str = ""
    """The module with the `DeletionBackup`."""
    replaced_topics: str = ""
    """The module with the `ReplacedTopicsHook`."""
    restore_ends: str = ""
    """The module with the `RestoreEnds`."""
    user_rights: Mapping[str, tuple[ServiceRight, ...]] = MappingProxyType({})
    """By the kind of local service, the first ACLs of its user (`nodes/service_users.py`)."""
    restoring_actions: tuple[str, ...] = ()
    """The actions that create a topic from saved records."""


@cache
def plugins() -> tuple[Plugin, ...]:
    """Return the declarations of all services."""
    return tuple(declaration(f".{folder}.plugin", Plugin) for folder in SERVICES)


@cache
def service_commands() -> dict[str, ServiceCommand]:
    """Return the commands of all services, by word."""
    return {command.word: command for plugin in plugins() for command in plugin.commands}


def load_module(name: str) -> ModuleType:
    """Import and return a module that a declaration names."""
    return import_module(name, _PACKAGE)


def declarations[Record](module: str, record: type[Record]) -> list[Record]:
    """Import a module, and return its records of this class."""
    return [value for value in vars(load_module(module)).values() if isinstance(value, record)]


def declaration[Record](module: str, record: type[Record]) -> Record:
    """Import a module, and return its only record of this class."""
    found = declarations(module, record)
    assert len(found) == 1, f"{module} must declare exactly one {record.__name__}"
    return found[0]


def hooks[Record](field: Callable[[Plugin], str], record: type[Record]) -> list[Record]:
    """Return the record of each service that names a module in this optional field."""
    return [declaration(module, record) for module in map(field, plugins()) if module]


def group_prefixes() -> tuple[str, ...]:
    """Return the texts with which the names of the services' groups begin."""
    return tuple(plugin.group_prefix for plugin in plugins() if plugin.group_prefix)


def needs_broker(command: str, *, has_topic: bool) -> bool:
    """Return whether a command, such as 'topic list', needs a broker. Others use a service, a store or local files."""
    if command in ("cluster quorum-recover", "cluster changes"):
        return False
    if command in ("tier list", "tier restore"):
        return has_topic
    noun, _, verb = command.partition(" ")
    service = service_commands().get(noun)
    return service is None or (service.needs_broker and verb not in service.verbs_without_broker)
