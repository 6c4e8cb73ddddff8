"""Settings of a node: what was given, checked against the catalogue, and what the node reads from them.

Three sources, later ones winning: defaults of the command that starts the node, the config file, `-c name=value`.
Every text is parsed before anything is opened or changed, so a mistake is reported with its place and nothing has
happened yet. An Apache config file works as it is: what has no effect here, because this node does not act on it or
because there is no such setting (any more), is a remark for the log. A name that does not exist is refused only where
it was given with `-c`, and both name the nearest one that does. Names with a plug-in's prefix are kept for the plug-in.
The same holds behind the prefix of a listener. A protection that the node cannot give is refused (`protections.py`).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from functools import cached_property
from typing import Final

from logctl.common import metrics_listener
from logctl.common.errors import UsageError
from logctl.common.shorthands import SHORTHANDS
from logctl.engine.broker.configs.described import BrokerSettingDescription
from logctl.engine.config import catalogue, config_providers, node_checks, setting_rules
from logctl.engine.config.addresses import (
    ADVERTISED,
    EVERYWHERE,
    LOOPBACK,
    PROTOCOLS,
    SEEDS,
    VOTERS,
    ListenerAddress,
    QuorumVoterAddress,
    parse_listener,
    parse_pair,
    parse_seed,
    parse_voter,
)
from logctl.engine.config.authorizer_settings import (
    OF_AUTHORIZER,
    authorizer_of,
    described_authorizer,
    remarks_on_authorizer,
)
from logctl.engine.config.catalogue import BadValue, SettingDefinition, Value
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.protections import replacement_for
from logctl.engine.listeners import between_nodes
from logctl.engine.listeners.prefixes import LISTENER_PREFIX, PrefixedName, setting_behind
from logctl.security.acl_index import AclIndex
from logctl.security.exposure import metrics_remarks
from logctl.tier.names import SWITCH_SETTING, URL_SETTING

PLUGIN_PREFIXES: Final = ("rlmm.config.", "rsm.config.", "config.providers.", "metrics.")
CLUSTER_DEFAULTS: Final = {
    "broker.heartbeat.interval.ms": "500",
    "controller.quorum.election.timeout.ms": "500",
    "controller.quorum.election.backoff.max.ms": "300",
    "controller.quorum.fetch.timeout.ms": "4000",
    "controller.quorum.request.timeout.ms": "4000",
}
"""The defaults of nodes in a cluster. Elections are quicker than Apache's. The fetch and request timeouts are longer:
they concern only a slow node, because a probe notices a lost one (`network/peers.py`)."""
_HEARTBEATS_PER_SESSION: Final = 7
"""At least, so that a short configured session does not end with one late heartbeat."""
_CLUSTER_PLACE: Final = "several nodes"
_INTER_BROKER: Final = "inter.broker.listener.name"


class Settings:
    """Typed view of a node's settings. `remarks` are sentences for the node's log."""

    def __init__(self, given: dict[str, ConfigFileEntry]) -> None:
        self.given = given
        self.of_authorizer: dict[str, ConfigFileEntry] = {}
        """Settings that Apache Kafka's authorizer reads; they are not among the broker's."""
        self.remarks: list[str] = []
        self.repeated: list[str] = []
        """Warnings about names that a file sets twice."""
        self.remote_storage_url: str | None = None
        """None without tiered storage."""
        self._of_plugins: dict[str, ConfigFileEntry] = {}
        self._values: dict[str, Value] = {}
        self._dynamic: dict[str, Value] = {}
        self._of_listeners: dict[str, ConfigFileEntry] = {}
        self._dynamic_of_listeners: dict[str, str] = {}
        self.unfit: dict[str, str] = {}
        """What was set while the cluster runs and does not fit: names, and what is wrong."""

    @classmethod
    def of(cls, entries: Iterable[ConfigFileEntry]) -> Settings:
        """Checks every entry; a later entry of one name wins. Raises UsageError with the entry's place."""
        settings = cls({})
        for entry in config_providers.resolved(settings._last_of_each(entries)):
            settings._add(entry)
        settings._check_together()
        return settings

    @classmethod
    def check_alone(cls, entry: ConfigFileEntry) -> None:
        """Checks the name, and a value that names no config provider. Raises UsageError."""
        name = SHORTHANDS.get(entry.name, entry.name)
        if "${" not in entry.text or setting_behind(name) is None:
            cls({})._add(entry)

    def _add(self, entry: ConfigFileEntry) -> None:
        name = SHORTHANDS.get(entry.name, entry.name)
        setting = catalogue.broker_settings().get(name)
        if setting is not None:
            self._take(setting, entry)
        elif name.startswith(LISTENER_PREFIX):
            self._take_for_listener(name.lower(), entry)
        elif name.startswith(PLUGIN_PREFIXES):
            self._of_plugins[name] = entry
        else:
            self._pass_over(entry)

    def _last_of_each(self, entries: Iterable[ConfigFileEntry]) -> list[ConfigFileEntry]:
        last: dict[str, ConfigFileEntry] = {}
        for entry in entries:
            earlier = last.pop(entry.name, None)
            if earlier is not None and earlier.from_file and entry.from_file:
                self.repeated.append(
                    f"{entry.place}: {entry.name} is set again, and replaces the value set at {earlier.place}"
                )
            last[entry.name] = entry
        return list(last.values())

    def _take(self, setting: SettingDefinition, entry: ConfigFileEntry) -> None:
        self._values[setting.name] = _parsed(setting, entry)
        self.given[setting.name] = entry
        if not setting.acted_on:
            self.remarks.append(f"{entry.place}: {setting.name} is accepted, but this node does not act on it")

    def _take_for_listener(self, name: str, entry: ConfigFileEntry) -> None:
        prefixed = PrefixedName.of(name)
        if prefixed.setting is None:
            hint = _hint(prefixed.base, prefix=name.removesuffix(prefixed.base))
            self._unknown(entry, f"there is no setting {entry.name!r}", hint)
            return
        _parsed(prefixed.setting, entry)
        self._of_listeners[name] = entry
        if not prefixed.acted_on:
            self.remarks.append(f"{entry.place}: {name} is accepted, but this node does not act on it")

    def _pass_over(self, entry: ConfigFileEntry) -> None:
        if entry.name in OF_AUTHORIZER:
            self.of_authorizer[entry.name] = entry
        else:
            self._unknown(entry, f"there is no setting {entry.name!r}", _hint(entry.name))

    def _unknown(self, entry: ConfigFileEntry, message: str, hint: str) -> None:
        if not entry.from_file:
            raise UsageError(f"{entry.place}: {message}", hint)
        self.remarks.append(f"{entry.place}: {message}; the setting is ignored ({hint})")

    def overlay(self, texts: Mapping[str, str]) -> None:
        """Values that were set while the cluster runs: they come first. One that was stored by a version that did not
        check it may not fit: it is passed over."""
        self._dynamic = {}
        self._dynamic_of_listeners = {
            name.lower(): text for name, text in texts.items() if name.startswith(LISTENER_PREFIX)
        }
        self.unfit = dict(setting_rules.of_topics(texts))
        known = catalogue.broker_settings()
        for name, text in texts.items():
            if (setting := setting_behind(name)) and (replacement := replacement_for(setting, text)):
                self.unfit[name] = f"this node cannot enforce {name}; {replacement}"
            elif name in known:
                try:
                    self._dynamic[name] = catalogue.parse(known[name], text)
                except BadValue as error:
                    self.unfit[name] = str(error)

    def with_dynamic(self, texts: Mapping[str, str]) -> Settings:
        """The same with these in place of what was set while the cluster runs."""
        other = Settings(self.given)
        other._values, other._of_listeners = self._values, self._of_listeners
        other.overlay(texts)
        return other

    def value(self, name: str) -> Value:
        """The value of a broker setting: what was set dynamically, else what was given, else its default."""
        if name in self._dynamic:
            return self._dynamic[name]
        if name not in self._values:
            setting = catalogue.broker_settings()[name]
            self._values[name] = catalogue.parse(setting, setting.default)
        return self._values[name]

    def of_listener(self, listener: str, name: str) -> str | None:
        """What was set for one listener alone: `listener.name.LISTENER.NAME`."""
        full = f"{LISTENER_PREFIX}{listener.lower()}.{name}"
        entry = self._of_listeners.get(full)
        return self._dynamic_of_listeners.get(full, entry.text if entry else None)

    def is_set(self, name: str) -> bool:
        """Whether the value is the operator's, and not the default."""
        return (name in self.given and self.given[name].place != _CLUSTER_PLACE) or name in self._dynamic

    def integer(self, name: str) -> int:
        value = self.value(name)
        assert isinstance(value, int), name
        return value

    def number(self, name: str) -> float:
        value = self.value(name)
        assert isinstance(value, float), name
        return value

    def flag(self, name: str) -> bool:
        return self.value(name) is True

    def text(self, name: str) -> str:
        value = self.value(name)
        return "" if value is None else str(value)

    def items(self, name: str) -> list[str]:
        """A list setting as its items."""
        return [item.strip() for item in self.text(name).split(",") if item.strip()]

    def listener_names(self, name: str) -> list[str]:
        """The listeners that a setting names. Their letter case does not matter."""
        return [item.upper() for item in self.items(name)]

    @property
    def node_id(self) -> int:
        name = "node.id" if "node.id" in self.given else "broker.id"
        return self.integer(name)

    @property
    def log_dirs(self) -> list[str]:
        return self.items("log.dirs") or self.items("log.dir")

    @property
    def metadata_dir(self) -> str:
        return self.text("metadata.log.dir") or self.log_dirs[0]

    @property
    def flush_on_acks(self) -> bool:
        """True: a write with acks=all is answered once it is on disk (DESIGN.md, decision 4)."""
        return self.text("log.flush.policy") == "acks"

    @property
    def listeners(self) -> list[ListenerAddress]:
        """The addresses clients connect to; listeners that only controllers use are left out."""
        controllers = self.listener_names("controller.listener.names")
        return [one for one in self._addresses("listeners") if one.name not in controllers]

    @property
    def controller_listeners(self) -> list[ListenerAddress]:
        """The addresses at which this node is reached as a voter, or a possible one."""
        controllers = self.listener_names("controller.listener.names") if self.is_controller else []
        return [one for one in self._addresses("listeners") if one.name in controllers]

    @property
    def inter_broker_name(self) -> str:
        """The name of the listener that followers fetch from."""
        return (self.text(_INTER_BROKER) or self.text("security.inter.broker.protocol")).upper()

    @property
    def inter_broker_listener(self) -> ListenerAddress | None:
        """That listener with its advertised address. A single node need not have it."""
        return next((one for one in self.advertised if one.name == self.inter_broker_name), None)

    @property
    def is_broker(self) -> bool:
        roles = self.items("process.roles")
        return not roles or "broker" in roles

    @property
    def is_controller(self) -> bool:
        """Whether it is a voter, or may become one."""
        roles = self.items("process.roles")
        return not roles or "controller" in roles

    @property
    def joins(self) -> bool:
        """Whether the settings name another node's quorum, which this node must find."""
        if not self.is_controller:
            return True
        own = {one.port for one in self.controller_listeners if one.host in (*LOOPBACK, "", *EVERYWHERE)}
        strangers = [one for one in self.seeds if one.port not in own or one.host not in LOOPBACK]
        return not self.voters and bool(strangers)

    @property
    def seeds(self) -> list[ListenerAddress]:
        """Where the quorum can be asked for. Raises UsageError."""
        return [parse_seed(text, self.place(SEEDS)) for text in self.items(SEEDS)]

    @property
    def voters(self) -> list[QuorumVoterAddress]:
        """The fixed voters of the metadata quorum. Raises UsageError."""
        return [parse_voter(text, self.place("controller.quorum.voters")) for text in self.items(VOTERS)]

    @property
    def advertised(self) -> list[ListenerAddress]:
        """The advertised addresses, one for each listener."""
        if not self.items(ADVERTISED):
            return self.listeners
        named = {one.name: one for one in self._addresses(ADVERTISED)}
        return [named.get(one.name, one) for one in self.listeners]

    def given_texts(self) -> dict[str, str]:
        """What the operator wrote, by name: the layer between dynamic configs and defaults."""
        return {name: entry.text for name, entry in self.given.items()}

    def remote_storage_texts(self) -> dict[str, str]:
        """The same, with the settings of plug-ins, which may name the store of tiered storage."""
        return {name: entry.text for name, entry in (self._of_plugins | self.given).items()}

    def plugin_integer(self, name: str) -> int | None:
        """A positive number among the settings of plug-ins; None if it is not set. Raises UsageError."""
        entry = self._of_plugins.get(name)
        if entry is not None and not (entry.text.strip().isdecimal() and 0 < int(entry.text) < 1 << 15):
            raise UsageError(f"{entry.place}: {name} must be a number between 1 and 32767, not {entry.text.strip()!r}")
        return None if entry is None else int(entry.text)

    def authorizer(self) -> AclIndex | None:
        """An empty index with the authorizer's settings; None: everything is allowed. Raises UsageError."""
        return authorizer_of(self.text("authorizer.class.name"), self.of_authorizer)

    def described(self) -> Iterator[BrokerSettingDescription]:
        """Every setting worth showing, as DescribeConfigs shows it."""
        yield from self._described_catalogue
        for name in sorted({*self._of_listeners, *self._dynamic_of_listeners}):
            prefixed = PrefixedName.of(name)
            if prefixed.setting is not None:
                described = _described(name, prefixed.setting, self._of_listeners.get(name), acted_on=prefixed.acted_on)
                yield described._replace(default=None)
        yield from described_authorizer(self.of_authorizer)

    @cached_property
    def _described_catalogue(self) -> list[BrokerSettingDescription]:
        return [
            _described(name, one, self.given.get(name), acted_on=one.acted_on)
            for name, one in catalogue.broker_settings().items()
            if name in self.given or not one.internal
        ]

    def _addresses(self, name: str) -> list[ListenerAddress]:
        protocols = self._protocols()
        found = [parse_listener(text, protocols, self.place(name)) for text in self.items(name)]
        if len({one.name for one in found}) < len(found):
            raise UsageError(
                f"{self.place(name)}: two listeners have the same name", "give each listener a unique name"
            )
        return found

    def _protocols(self) -> dict[str, str]:
        """The security protocol of each listener name."""
        protocols = dict(parse_pair(text, self.place(PROTOCOLS)) for text in self.items(PROTOCOLS))
        controllers = self.listener_names("controller.listener.names")
        used = [text.partition("://")[0] for text in self.listener_names("listeners")]
        used += [] if self.is_controller else controllers or ["CONTROLLER"]
        is_secured = any(protocols.get(name, "PLAINTEXT") != "PLAINTEXT" for name in used)
        for name in (*controllers, *self.listener_names(_INTER_BROKER), "CONTROLLER"):
            if name not in protocols and is_secured and name in used:
                pairs = ",".join(f"{one}:{protocols.get(one, 'PLAINTEXT')}" for one in dict.fromkeys(used))
                raise UsageError(
                    f"{self.place('listeners')}: listener {name} has no security protocol in {PROTOCOLS}, but other "
                    "listeners are secured",
                    f"to keep listener {name} in plain text, write the line {PROTOCOLS}={pairs}",
                )
            protocols.setdefault(name, "PLAINTEXT")
        return protocols

    @property
    def towards_controllers(self) -> list[ListenerAddress]:
        """The listeners at which controllers are reached. Without addresses: a broker has no such listener itself."""
        protocols = self._protocols()
        names = self.listener_names("controller.listener.names") or ["CONTROLLER"]
        return [ListenerAddress(name, protocols[name], "", 0) for name in names]

    @property
    def advertised_controllers(self) -> list[ListenerAddress]:
        """The advertised addresses of this node as a controller, one for each of those listeners. One that is open
        at every address of the machine is reached where the fixed voters say, or else at the machine's name."""
        named = {one.name: one for one in self._addresses(ADVERTISED)}
        own = next((voter.host for voter in self.voters if voter.node_id == self.node_id), "")
        found = (named.get(one.name, one) for one in self.controller_listeners)
        return [one._replace(host=own) if one.host in EVERYWHERE and one.name not in named else one for one in found]

    def place(self, name: str) -> str:
        """Where a setting was given, for messages."""
        entry = self.given.get(name)
        return entry.place if entry else name

    def _check_together(self) -> None:
        if "node.id" in self.given and "broker.id" in self.given and self.value("node.id") != self.value("broker.id"):
            raise UsageError(
                f"{self.place('broker.id')}: broker.id and node.id differ", "remove broker.id and keep node.id"
            )
        for broken in setting_rules.objections(self.value, self.given_texts()):
            raise UsageError(f"{self.place(broken.name)}: {broken.message}")
        for warning in setting_rules.warnings(self.value, self.given_texts()):
            self.remarks.append(f"{self.place(warning.name)}: {warning.message}")
        self.authorizer()
        self.remarks += remarks_on_authorizer(self.text("authorizer.class.name"), self.of_authorizer)
        self.remarks += metrics_remarks(self.text(metrics_listener.SETTING))
        node_checks.check_roles(self)
        node_checks.check_voters(self)
        if len(self.voters) > 1 or self.joins or self.controller_listeners:
            self._take_cluster_defaults()
        node_checks.check_listeners(self)
        self._check_prefixes()
        between_nodes.check_inter_broker_name(self)
        if len(self.voters) > 1 or self.joins:
            between_nodes.check_cluster_member(self)
        self._check_remote_storage()

    def _check_remote_storage(self) -> None:
        """The URL of a store switches tiered storage on, unless the switch is set."""
        if URL_SETTING in self.given and SWITCH_SETTING not in self.given and self.text(URL_SETTING):
            switch = ConfigFileEntry(SWITCH_SETTING, "true", self.place(URL_SETTING))
            self._take(catalogue.broker_settings()[SWITCH_SETTING], switch)
        if SWITCH_SETTING not in self.given or not self.flag(SWITCH_SETTING):
            return
        from logctl.tier.location import url_in, why_no_store

        try:
            self.remote_storage_url = url_in(self.remote_storage_texts())
        except UsageError as error:
            raise UsageError(f"{self.place(URL_SETTING)}: {error.message}", error.hint) from None
        if self.remote_storage_url is None:
            reason = why_no_store(self.remote_storage_texts())
            self.remarks.append(f"{self.place(SWITCH_SETTING)}: tiered storage stays off {reason}")
        for name in ("num.partitions", "replication.factor", "min.isr"):
            self.plugin_integer(f"rlmm.config.remote.log.metadata.topic.{name}")

    def _take_cluster_defaults(self) -> None:
        known = catalogue.broker_settings()
        heartbeat = "broker.heartbeat.interval.ms"
        longest_ms = max(self.integer("broker.session.timeout.ms") // _HEARTBEATS_PER_SESSION, 1)
        heartbeat_ms = min(int(CLUSTER_DEFAULTS[heartbeat]), longest_ms)
        for name, text in (CLUSTER_DEFAULTS | {heartbeat: str(heartbeat_ms)}).items():
            if name not in self.given:
                self._take(known[name], ConfigFileEntry(name, text, _CLUSTER_PLACE))

    def _check_prefixes(self) -> None:
        names = {one.name for one in (*self._addresses("listeners"), *self.towards_controllers)}
        for name, entry in self._of_listeners.items():
            listener = PrefixedName.of(name).listener
            if listener in names:
                continue
            if PROTOCOLS in self.given and listener in self._protocols():
                self.remarks.append(f"{entry.place}: {name} has no effect while {listener} is not in `listeners`")
            else:
                self._unknown(
                    entry, f"there is no listener {listener}", f"use one of the listeners {', '.join(sorted(names))}"
                )


def _described(
    name: str, setting: SettingDefinition, given: ConfigFileEntry | None, *, acted_on: bool
) -> BrokerSettingDescription:
    return BrokerSettingDescription(
        name=name,
        value=given.text if given else setting.default,
        given=given is not None,
        default=setting.default,
        read_only=setting.read_only,
        sensitive=setting.sensitive,
        type_code=int(setting.type),
        meaning=setting.documentation,
        acted_on=acted_on,
    )


def _parsed(setting: SettingDefinition, entry: ConfigFileEntry) -> Value:
    if replacement := replacement_for(setting, entry.text):
        asked = entry.name if entry.is_provided else f"{entry.name}={entry.text.strip()}"
        raise UsageError(f"{entry.place}: this node cannot enforce {asked}, so it does not start", replacement)
    try:
        return catalogue.parse(setting, entry.text)
    except BadValue as error:
        reason = f"the config provider returned an invalid value for {setting.name}" if entry.is_provided else error
        raise UsageError(f"{entry.place}: {reason}", f"{setting.name} means: {setting.meaning}") from None


def _hint(name: str, prefix: str = "") -> str:
    """Names of settings that are similar to an unknown one."""
    from logctl.engine.controller.topic_configs import CATALOGUE

    topic = CATALOGUE.get(name)
    if topic is not None and topic.synonyms:
        return f"{name} is a topic setting; the broker setting for all topics is {topic.synonyms[0].name}"
    near = catalogue.similar(name, catalogue.broker_settings())
    return f"did you mean the setting {prefix}{near}?" if near else "use the broker setting names of Apache Kafka 4.4"
