"""Settings of a node: what was given, checked against the catalogue, and what the node reads from them.

Three sources, later ones winning: defaults of the command that starts the node, the config file, `-c name=value`.
Every text is parsed before anything is opened or changed, so a mistake is reported with its place and nothing has
happened yet. An Apache config file works as it is: what has no effect here, because this node does not act on it or
because there is no such setting (any more), is a remark for the log. A name that does not exist is refused only where
it was given with `-c`, and both name the nearest one that does. Names with a plug-in's prefix are kept for the plug-in.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Final, NamedTuple

from logctl.engine import catalogue, config_providers, setting_rules
from logctl.engine.authorizer_settings import OF_AUTHORIZER, authorizer_of, described_authorizer, remarks_on_authorizer
from logctl.engine.broker.configs.described import BrokerSettingDescription
from logctl.engine.catalogue import BadValue, SettingDefinition, Value
from logctl.engine.config_file import ConfigFileEntry
from logctl.engine.listeners import settings as listener_settings
from logctl.errors import UsageError
from logctl.security.acl_index import AclIndex

LISTENER_PREFIX: Final = "listener.name."
PLUGIN_PREFIXES: Final = ("rlmm.config.", "rsm.config.", "config.providers.", "metrics.")
SHORTHANDS: Final = {"flush": "log.flush.policy"}
SWIFT: Final = {
    "broker.session.timeout.ms": "1500",
    "broker.heartbeat.interval.ms": "200",
    "controller.quorum.election.timeout.ms": "500",
    "controller.quorum.fetch.timeout.ms": "1000",
    "controller.quorum.election.backoff.max.ms": "300",
}
"""What several nodes begin with, where nothing else was given: a node that is gone is missed sooner than by Apache's
defaults."""
_SEEDS: Final = "controller.quorum.bootstrap.servers"
_ADVERTISED: Final = "advertised.listeners"
_PROTOCOLS: Final = "listener.security.protocol.map"
_INTER_BROKER: Final = "inter.broker.listener.name"
_VOTERS: Final = "controller.quorum.voters"
EVERYWHERE: Final = ("0.0.0.0", "::")
"""Addresses to listen on, at which nothing can be reached from elsewhere."""
LOOPBACK: Final = ("127.0.0.1", "localhost", "::1")


class ListenerAddress(NamedTuple):
    """One address to listen on, or to be reached at."""

    name: str
    protocol: str
    host: str
    port: int

    @property
    def address(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{host}:{self.port}"


class QuorumVoterAddress(NamedTuple):
    """One of controller.quorum.voters."""

    node_id: int
    host: str
    port: int


class Settings:
    """Typed view of a node's settings. `remarks` are sentences for the node's log."""

    def __init__(self, given: dict[str, ConfigFileEntry]) -> None:
        self.given = given
        self.of_authorizer: dict[str, ConfigFileEntry] = {}
        """Settings that Apache Kafka's authorizer reads; they are not among the broker's."""
        self.remarks: list[str] = []
        self._values: dict[str, Value] = {}
        self._dynamic: dict[str, Value] = {}
        self._of_listeners: dict[str, str] = {}
        self._dynamic_of_listeners: dict[str, str] = {}
        self.unfit: dict[str, str] = {}
        """What was set while the cluster runs and does not fit: names, and what is wrong."""

    @classmethod
    def of(cls, entries: Iterable[ConfigFileEntry]) -> Settings:
        """Checks every entry; a later entry of one name wins. Raises UsageError with the entry's place."""
        settings = cls({})
        known = catalogue.broker_settings()
        for entry in config_providers.resolved(entries):
            name = SHORTHANDS.get(entry.name, entry.name)
            setting = known.get(name)
            if setting is not None:
                settings._take(setting, entry)
            elif name.startswith(LISTENER_PREFIX):
                settings._take_for_listener(name.lower(), entry)
            elif not name.startswith(PLUGIN_PREFIXES):
                settings._pass_over(entry)
        settings._check_together()
        return settings

    def _take(self, setting: SettingDefinition, entry: ConfigFileEntry) -> None:
        self._values[setting.name] = _parsed(setting, entry)
        self.given[setting.name] = entry
        if not setting.acted_on:
            self.remarks.append(f"{entry.place}: {setting.name} is known but this node does not act on it")

    def _take_for_listener(self, name: str, entry: ConfigFileEntry) -> None:
        setting = catalogue.broker_settings().get(name.removeprefix(LISTENER_PREFIX).partition(".")[2])
        if setting is not None:
            _parsed(setting, entry)
        self._of_listeners[name] = entry.text

    def _pass_over(self, entry: ConfigFileEntry) -> None:
        if entry.name in OF_AUTHORIZER:
            self.of_authorizer[entry.name] = entry
            return
        sentence, hint = f"{entry.place}: there is no setting {entry.name!r}", _hint(entry.name)
        if not entry.from_file:
            raise UsageError(sentence, hint)
        self.remarks.append(f"{sentence}; it is ignored ({hint})")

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
            if name in known:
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
        return self._dynamic_of_listeners.get(full, self._of_listeners.get(full))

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
    def inter_broker_listener(self) -> ListenerAddress | None:
        """The listener that other nodes alone use, if one is set apart for them."""
        name = self.text(_INTER_BROKER).upper()
        found = next((one for one in self.listeners if one.name == name), None)
        return found if len(self.listeners) > 1 else None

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
        return [_seed(text, self._place(_SEEDS)) for text in self.items(_SEEDS)]

    @property
    def voters(self) -> list[QuorumVoterAddress]:
        """The fixed voters of the metadata quorum. Raises UsageError."""
        return [_voter(text, self._place("controller.quorum.voters")) for text in self.items(_VOTERS)]

    @property
    def advertised(self) -> list[ListenerAddress]:
        """The advertised addresses, one for each listener."""
        if not self.items(_ADVERTISED):
            return self.listeners
        named = {one.name: one for one in self._addresses(_ADVERTISED)}
        return [named.get(one.name, one) for one in self.listeners]

    def given_texts(self) -> dict[str, str]:
        """What the operator wrote, by name: the layer between dynamic configs and defaults."""
        return {name: entry.text for name, entry in self.given.items()}

    def authorizer(self) -> AclIndex | None:
        """An empty index with the authorizer's settings; None: everything is allowed. Raises UsageError."""
        return authorizer_of(self.text("authorizer.class.name"), self.of_authorizer)

    def described(self) -> Iterator[BrokerSettingDescription]:
        """Every setting worth showing, as DescribeConfigs shows it."""
        for name, one in catalogue.broker_settings().items():
            given = self.given.get(name)
            if given or not one.internal:
                text = given.text if given else one.default
                yield BrokerSettingDescription(
                    name=name,
                    value=text,
                    given=given is not None,
                    default=one.default,
                    read_only=one.read_only,
                    sensitive=one.sensitive,
                    type_code=int(one.type),
                    meaning=one.documentation,
                    acted_on=one.acted_on,
                )
        yield from described_authorizer(self.of_authorizer)

    def _addresses(self, name: str) -> list[ListenerAddress]:
        protocols = self._protocols()
        found = [_listener(text, protocols, self._place(name)) for text in self.items(name)]
        if len({one.name for one in found}) < len(found):
            raise UsageError(f"{self._place(name)}: two listeners have one name", "give each a name of its own")
        return found

    def _protocols(self) -> dict[str, str]:
        """The security protocol of each listener name."""
        protocols = dict(_pair(text, self._place(_PROTOCOLS)) for text in self.items(_PROTOCOLS))
        between_nodes = self.listener_names("controller.listener.names") + self.listener_names(_INTER_BROKER)
        for plain in (*between_nodes, "CONTROLLER"):
            protocols.setdefault(plain, "PLAINTEXT")
        return protocols

    @property
    def between_nodes(self) -> list[ListenerAddress]:
        """The kinds of listeners at which other nodes are reached, those of controllers first. Without addresses: this
        node need not have such a listener."""
        protocols = self._protocols()
        names = [*self.listener_names("controller.listener.names"), *self.listener_names(_INTER_BROKER)]
        return [ListenerAddress(name, protocols[name], "", 0) for name in dict.fromkeys(names)]

    @property
    def advertised_controllers(self) -> list[ListenerAddress]:
        """The advertised addresses of this node as a controller, one for each of those listeners. One that is open
        at every address of the machine is reached where the fixed voters say, or else at the machine's name."""
        named = {one.name: one for one in self._addresses(_ADVERTISED)}
        own = next((voter.host for voter in self.voters if voter.node_id == self.node_id), "")
        found = (named.get(one.name, one) for one in self.controller_listeners)
        return [one._replace(host=own) if one.host in EVERYWHERE and one.name not in named else one for one in found]

    def _place(self, name: str) -> str:
        entry = self.given.get(name)
        return entry.place if entry else name

    def _check_together(self) -> None:
        if "node.id" in self.given and "broker.id" in self.given and self.value("node.id") != self.value("broker.id"):
            raise UsageError(f"{self._place('broker.id')}: broker.id and node.id differ", "keep node.id")
        for broken in setting_rules.objections(self.value, self.given_texts()):
            raise UsageError(f"{self._place(broken.name)}: {broken.sentence}")
        self.authorizer()
        self.remarks += remarks_on_authorizer(self.given.get("authorizer.class.name"), self.of_authorizer)
        self._check_roles()
        self._check_voters()
        self._check_listeners()

    def _check_roles(self) -> None:
        roles, place = self.items("process.roles"), self._place("process.roles")
        if roles and "broker" not in roles:
            hint = "process.roles=broker,controller makes this node both"
            raise UsageError(f"{place}: a controller of this engine is a broker too", hint)
        if self.is_controller:
            return
        if not self.voters and not self.seeds:
            raise UsageError(
                f"{place}: this node has no vote, and nothing says where the quorum is",
                f"name addresses of its voters: {_SEEDS}=HOST:PORT,HOST:PORT",
            )
        if self.inter_broker_listener is None:
            raise UsageError(
                f"{place}: this node has no vote, and so needs a listener for the other nodes alone",
                f"give it a port of its own: listeners=PLAINTEXT://HOST:9092,INTERNAL://HOST:9094 and "
                f"{_INTER_BROKER}=INTERNAL",
            )

    def _check_voters(self) -> None:
        voters, place = self.voters, self._place(_VOTERS)
        ids = [voter.node_id for voter in voters]
        if voters and self.is_controller and self.node_id not in ids:
            raise UsageError(f"{place}: this node ({self.node_id}) is not among the voters", "name it too")
        if not self.is_controller and self.node_id in ids:
            raise UsageError(f"{place}: this node ({self.node_id}) is a voter", "process.roles=broker,controller it is")
        if len(set(ids)) < len(ids):
            raise UsageError(f"{place}: a node is named twice", "each voter once, as ID@HOST:PORT")
        if self.is_controller and not self.controller_listeners and (len(voters) > 1 or self.joins):
            others = f"there are {len(voters)} voters" if voters else "the quorum has other members"
            raise UsageError(
                f"{place if voters else self._place(_SEEDS)}: {others}, but no listener is open to them",
                "name one in controller.listener.names and give its address in listeners",
            )
        if len(voters) > 1 or self.joins or self.controller_listeners:
            self._be_swift()

    def _be_swift(self) -> None:
        known = catalogue.broker_settings()
        for name, text in SWIFT.items():
            if name not in self.given:
                self._take(known[name], ConfigFileEntry(name, text, "several nodes"))

    def _check_listeners(self) -> None:
        if not self.listeners:
            raise UsageError(f"{self._place('listeners')}: no listener is left for clients")
        for one in (*self.listeners, *self.controller_listeners):
            listener_settings.check(self, one, self._place("listeners"))
            if one.host not in LOOPBACK and (way := listener_settings.way_to_require_a_login(self, one)):
                where = f"listener {one.name} at {one.address}"
                self.remarks.append(f"{where} is open to the outside, without a login; to require one: {way}")
        self._check_advertised()
        between = self.text(_INTER_BROKER).upper()
        if between and between not in {one.name for one in self._addresses("listeners")}:
            raise UsageError(f"{self._place(_INTER_BROKER)}: there is no listener {between}", "name one of listeners")

    def _check_advertised(self) -> None:
        for one in (*self.advertised, *self.advertised_controllers):
            if one.host in EVERYWHERE:
                raise UsageError(
                    f"{self._place(_ADVERTISED if _ADVERTISED in self.given else 'listeners')}: nobody can reach "
                    f"{one.name} at {one.address}, which is every address of their own machine",
                    f"say where this machine is reached: {_ADVERTISED}={one.name}://HOST:{one.port}, "
                    f"or write listeners={one.name}://:{one.port} to have its name told",
                )


def _parsed(setting: SettingDefinition, entry: ConfigFileEntry) -> Value:
    try:
        return catalogue.parse(setting, entry.text)
    except BadValue as error:
        reason = f"{setting.name} cannot be what its config provider has" if entry.is_provided else error
        raise UsageError(f"{entry.place}: {reason}", setting.meaning) from None


def _hint(name: str) -> str:
    """Names of settings that are similar to an unknown one."""
    from logctl.engine.controller.topic_configs import CATALOGUE

    topic = CATALOGUE.get(name)
    if topic is not None and topic.synonyms:
        return f"{name} belongs to topics; the default for all topics is {topic.synonyms[0].name}"
    near = catalogue.similar(name, catalogue.broker_settings())
    return f"did you mean {near}?" if near else "settings carry the names of Apache Kafka 4.4"


def _pair(text: str, place: str) -> tuple[str, str]:
    name, colon, protocol = text.partition(":")
    if not colon:
        raise UsageError(f"{place}: {text!r} is not NAME:PROTOCOL")
    return name.strip().upper(), protocol.strip().upper()


def _voter(text: str, place: str) -> QuorumVoterAddress:
    node_id, at, address = text.partition("@")
    host, colon, port = address.rpartition(":")
    if not at or not colon or not node_id.isdecimal() or not port.isdecimal():
        raise UsageError(f"{place}: {text!r} is not ID@HOST:PORT", "for example 1@127.0.0.1:9093")
    return QuorumVoterAddress(int(node_id), host.strip("[]"), int(port))


def _seed(text: str, place: str) -> ListenerAddress:
    host, colon, port = text.rpartition(":")
    if not colon or not port.isdecimal():
        raise UsageError(f"{place}: {text!r} is not HOST:PORT", "for example 127.0.0.1:9093")
    return ListenerAddress("", "PLAINTEXT", host.strip("[]"), int(port))


def _listener(text: str, protocols: dict[str, str], place: str) -> ListenerAddress:
    name, scheme, rest = text.partition("://")
    host, colon, port = rest.rpartition(":")
    if not scheme or not colon or not port.isdigit() or not 0 <= int(port) <= 65535:
        raise UsageError(f"{place}: {text!r} is not NAME://host:port", "for example PLAINTEXT://127.0.0.1:9092")
    if name.upper() not in protocols:
        raise UsageError(f"{place}: listener {name} has no protocol", "add it to listener.security.protocol.map")
    return ListenerAddress(name.upper(), protocols[name.upper()], host.strip("[]"), int(port))
