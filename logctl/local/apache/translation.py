"""The settings of a logctl node as Apache Kafka needs them, so that it can run on the node's directory.

Both engines have the same names for their settings. But a logctl node derives some that Apache Kafka wants written out,
and has a few of its own. References to config providers stay references, so no secret is copied.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.common.errors import UsageError
from logctl.common.shorthands import SHORTHANDS
from logctl.engine.config import catalogue
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.config_providers import resolved
from logctl.engine.config.settings import Settings
from logctl.engine.listeners.prefixes import LISTENER_PREFIX
from logctl.engine.listeners.settings import ListenerSettings
from logctl.local.apache.tiering import is_own_tier_setting
from logctl.security.sasl.jaas import SCRAM_MODULE
from logctl.tier.names import SWITCH_SETTING, URL_SETTING

_STORES: Final = ("ssl.keystore", "ssl.truststore")
_INLINE_PEM: Final = {"ssl.keystore.key": "ssl.keystore.type", "ssl.truststore.certificates": "ssl.truststore.type"}
_INTERNAL_TOPICS: Final = ("transaction.state.log", "share.coordinator.state.topic")
_OFFSETS_FACTOR: Final = "offsets.topic.replication.factor"
_FACTORS: Final = (_OFFSETS_FACTOR, *(f"{prefix}.replication.factor" for prefix in _INTERNAL_TOPICS))
_MIN_ISRS: Final = tuple(f"{prefix}.min.isr" for prefix in _INTERNAL_TOPICS)


def for_apache(entries: Sequence[ConfigFileEntry]) -> dict[str, str]:
    """The settings of tiered storage are left for `TierChoice.applied`. Raises UsageError for settings that a logctl
    node would refuse, or that Apache Kafka cannot run with."""
    settings = Settings.of(entries)
    if not settings.voters and not settings.seeds:
        raise UsageError(
            f"Apache Kafka cannot run node {settings.node_id} without the address of its controller quorum",
            "set controller.listener.names and controller.quorum.voters, and add the controller listener to "
            "`listeners`",
        )
    if (mode := settings.text("ssl.mode")) != "require":
        raise UsageError(
            f"{settings.place('ssl.mode')}: Apache Kafka has no listeners that serve both TLS and plain connections, "
            f"as ssl.mode={mode} asks for",
            "first finish the switch to TLS with `logctl node secure`",
        )
    texts = {entry.name: entry.text for entry in entries if not _is_own(entry.name)}
    derived = {
        "node.id": str(settings.node_id),
        "process.roles": "broker,controller",
        "controller.listener.names": "CONTROLLER",
        "log.dirs": ",".join(settings.log_dirs),
        **_internal_topics(settings),
        **_store_types(entries),
        **_scram_modules(settings),
    }
    return derived | texts | _listeners(settings)


def expected_at_start(file: Mapping[str, str], started: Mapping[str, str]) -> dict[str, str]:
    """Return what a start would make of the settings file of another machine, whose Apache Kafka has `started` with
    the given settings.

    What only that machine can derive is taken from `started`: the entries of listeners that the file leaves out,
    values behind config providers, and whether the plugin for tiered storage is usable.
    """
    taken = [SWITCH_SETTING] if URL_SETTING in file else []
    factors = [ConfigFileEntry(name, file[name], name) for name in _FACTORS if name in file]
    derived: dict[str, str] = {}
    if _OFFSETS_FACTOR in file and all(entry.text.strip().isdecimal() for entry in factors):
        with suppress(UsageError):  # a value out of range differs from the running value in any case
            derived = _internal_topics(Settings.of(factors))
    else:
        taken += (name for name in (*_FACTORS[1:], *_MIN_ISRS) if name not in file)
    for name, separator in (("listener.security.protocol.map", ":"), ("advertised.listeners", "://")):
        stated, running = (_by_listener(texts.get(name, ""), separator) for texts in (file, started))
        if all(_completes(running[listener], stated[listener]) for listener in stated.keys() & running.keys()):
            taken.append(name)
    return derived | dict(file) | {name: started[name] for name in taken if name in started}


def _by_listener(text: str, separator: str) -> dict[str, str]:
    entries = (entry.strip().upper().partition(separator) for entry in text.split(","))
    return {listener.strip(): value.strip() for listener, _, value in entries}


def _completes(running: str, stated: str) -> bool:
    """Return whether the running entry is the stated entry; an address without a host gets the machine's name."""
    return running.endswith(stated) if stated.startswith(":") else running == stated


def _is_own(name: str) -> bool:
    setting = catalogue.broker_settings().get(SHORTHANDS.get(name, name))
    return setting is not None and "o" in setting.marks and not is_own_tier_setting(name)


def _listeners(settings: Settings) -> dict[str, str]:
    """Apache Kafka derives neither the protocol of a listener nor the advertised address of a controller."""
    used = [*settings.listeners, *settings.towards_controllers]
    advertised = [*(settings.advertised if settings.is_broker else ()), *settings.advertised_controllers]
    protocols = {listener.name: listener.protocol for listener in used}
    return {
        "listener.security.protocol.map": ",".join(f"{name}:{protocol}" for name, protocol in protocols.items()),
        "advertised.listeners": ",".join(f"{listener.name}://{listener.address}" for listener in advertised),
    }


def _internal_topics(settings: Settings) -> dict[str, str]:
    """A logctl node fits their replicas to the size of the cluster; Apache Kafka would wait for three brokers."""
    factor = settings.integer(_OFFSETS_FACTOR)
    derived: dict[str, str] = {}
    for prefix in _INTERNAL_TOPICS:
        own = settings.integer(name) if settings.is_set(name := f"{prefix}.replication.factor") else factor
        derived |= {name: str(own), f"{prefix}.min.isr": str(max(1, min(2, own - 1)))}
    return derived


def _store_types(entries: Sequence[ConfigFileEntry]) -> dict[str, str]:
    """A logctl node recognises PEM by its content."""
    types = {}
    for entry in resolved(entries):
        for store in _STORES:
            if entry.name.endswith(f"{store}.location") and _is_pem(entry.text):
                types[entry.name.removesuffix("location") + "type"] = "PEM"
        for name, type_name in _INLINE_PEM.items():
            if entry.name.endswith(name):
                types[entry.name.removesuffix(name) + type_name] = "PEM"
    return types


def _is_pem(path: str) -> bool:
    try:
        with Path(path).open("rb") as file:
            return b"-----BEGIN " in file.read(1 << 16)
    except OSError:
        return False  # Apache Kafka reports the file


def _scram_modules(settings: Settings) -> dict[str, str]:
    """Apache Kafka wants a login module for each mechanism, also where it has no options."""
    return {
        f"{LISTENER_PREFIX}{listener.name.lower()}.{mechanism.lower()}.sasl.jaas.config": f"{SCRAM_MODULE} required;"
        for listener in (*settings.listeners, *settings.controller_listeners)
        if listener.protocol.startswith("SASL_")
        for mechanism in ListenerSettings(settings, listener).mechanisms
        if mechanism.startswith("SCRAM-")
    }
