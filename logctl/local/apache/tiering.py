"""Tiered storage for a node of Apache Kafka: remote.log.storage.url as the settings of Aiven's plugin.

`tier_choice` decides before a start, from the settings and the node's metadata log. A store that Apache Kafka cannot
use stops the start if a topic is tiered; otherwise the node runs without tiered storage, and the caller reports that.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from pathlib import Path
from typing import Final, NamedTuple

from logctl.common.errors import LogctlError, UsageError
from logctl.engine.config import catalogue
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.config_providers import is_provider, resolved
from logctl.engine.listeners.prefixes import LISTENER_PREFIX
from logctl.local.jvm.tier_plugin import fetch_plugin, has_plugin
from logctl.local.reporter import Reporter
from logctl.security.exposure import protocols_of
from logctl.tier.engines import (
    PLUGIN_CLASS,
    PLUGIN_PATH,
    TierObstacle,
    apache_obstacle,
    kafka_version_for,
    logctl_obstacle,
    needs_fetched_plugin,
    own_url,
    required_metadata_level,
    retention_obstacle,
)
from logctl.tier.metadata_configs import KEEPS_ALL
from logctl.tier.names import METADATA_TOPIC, SWITCH_SETTING, URL_SETTING
from logctl.tier.store_url import parse_url

_AIVEN: Final = "io.aiven.kafka.tieredstorage"
_CHUNK_BYTES: Final = 4 << 20
_OWN_JARS: Final = f"unpack Aiven's tiered storage plugin into a folder DIR, and set {PLUGIN_PATH}=DIR/*"
_LISTENER: Final = "remote.log.metadata.manager.listener.name"
_TOPIC: Final = "rlmm.config.remote.log.metadata.topic"
_CLIENT: Final = "rlmm.config.remote.log.metadata.common.client"
_OF_TLS_CLIENTS: Final = (
    "ssl.cipher.suites", "ssl.enabled.protocols", "ssl.endpoint.identification.algorithm", "ssl.key", "ssl.protocol",
    "ssl.provider", "ssl.trust",
)  # fmt: skip
_OF_SASL_CLIENTS: Final = (
    "sasl.client.", "sasl.jaas.config", "sasl.kerberos.service.name", "sasl.login.", "sasl.oauthbearer.",
)  # fmt: skip


class StoredTiering(NamedTuple):
    """From the metadata log of a node. `metadata_level` is 0 for a new directory."""

    metadata_level: int = 0
    topics: tuple[str, ...] = ()


def stored_tiering(log_dir: Path) -> StoredTiering:
    """Empty too for a log that logctl cannot read: the engine that is started then reports it, or reads it."""
    from logctl.engine.broker.metadata.loader import peek_image
    from logctl.engine.controller.tiered_topics import is_tiered
    from logctl.engine.log.disk import RealDisk

    try:
        image = peek_image(RealDisk(), str(log_dir))
    except LogctlError:
        return StoredTiering()
    tiered = sorted(name for name in image.topics if is_tiered(image.topic_configs(name)))
    return StoredTiering(required_metadata_level(image.features), tuple(tiered))


def store_settings(settings: Mapping[str, str]) -> dict[str, str]:
    """The settings of tiered storage, with references to config providers resolved. Raises UsageError."""
    return _resolved(settings, ("remote.log.", "rsm.config."))


def _resolved(settings: Mapping[str, str], prefixes: tuple[str, ...]) -> dict[str, str]:
    names = (name for name in settings if name.startswith(prefixes) or is_provider(name))
    return {one.name: one.text for one in resolved(ConfigFileEntry(name, settings[name], name) for name in names)}


def is_own_tier_setting(name: str) -> bool:
    """Whether only logctl has this setting of tiered storage. A folder keeps it for a switch back."""
    setting = catalogue.broker_settings().get(name)
    return name.startswith("remote.log.") and setting is not None and "o" in setting.marks


def default_version(settings: Mapping[str, str], log_dir: Path) -> str | None:
    """The Apache Kafka that can use the node's store; None where the usual default applies."""
    if URL_SETTING not in settings:
        return None
    return kafka_version_for(store_settings(settings), stored_tiering(log_dir).metadata_level)


def refuse_unreadable_by_logctl(settings: Mapping[str, str], log_dir: Path) -> None:
    """Raises Declined if the directory has tiered topics, and logctl cannot use their store."""
    obstacle = logctl_obstacle(store_settings(settings))
    if obstacle is not None and (topics := stored_tiering(log_dir).topics):
        raise obstacle.refusal(topics)


def refuse_without_store(settings: Mapping[str, str], log_dir: Path) -> None:
    """Raises Declined if the directory has tiered topics, and the settings give Apache Kafka no store at all."""
    if not own_url(texts := store_settings(settings)):
        obstacle = apache_obstacle(texts, "", 0)
        if obstacle is not None and (topics := stored_tiering(log_dir).topics):
            raise obstacle.refusal(topics)


def refuse_expiring_metadata(settings: Mapping[str, str], log_dir: Path) -> None:
    """Raises Declined if the directory has tiered topics, and Apache Kafka would remove records of their metadata."""
    from logctl.engine.broker.metadata.loader import peek_image
    from logctl.engine.controller.topic_configs import TopicConfigReader
    from logctl.engine.log.disk import RealDisk

    if not (topics := stored_tiering(log_dir).topics):
        return
    image, defaults = peek_image(RealDisk(), str(log_dir)), _resolved(settings, ("log.retention.", "log.cleanup."))
    for broker_id in (None, *image.brokers) if METADATA_TOPIC in image.topics else ():
        layered = TopicConfigReader(image, defaults, broker_id).with_layers(METADATA_TOPIC)
        if obstacle := retention_obstacle({one.name: at[0].value for one, at in layered if one.name in KEEPS_ALL}):
            raise obstacle.refusal(topics)


def refuse_untranslated(settings: Mapping[str, str]) -> None:
    """Raises UsageError if a file that is used as it is names its store only in a way that Apache Kafka ignores."""
    if URL_SETTING in settings and PLUGIN_CLASS not in settings and own_url(store_settings(settings)):
        raise UsageError(
            f"Apache Kafka does not have the setting {URL_SETTING}, so it would be unable to read remote segments",
            "add --translate to convert the node's settings for Apache Kafka, "
            f"or set {PLUGIN_CLASS} and the other settings of a tiered storage plugin",
        )


class TierChoice(NamedTuple):
    """`plugin`: the settings that make Apache Kafka use the store. `obstacle`: why tiered storage is off instead."""

    plugin: Mapping[str, str] = {}
    obstacle: TierObstacle | None = None

    def applied(self, properties: Mapping[str, str]) -> dict[str, str]:
        """The complete properties of a node with this choice. Settings of the operator take precedence."""
        kept = {name: text for name, text in properties.items() if not is_own_tier_setting(name)}
        if self.obstacle is not None:
            return kept | {SWITCH_SETTING: "false"}
        return {**self.plugin, **_metadata_manager(kept), **kept} if self.plugin else kept


def tier_choice(
    settings: Mapping[str, str],
    version: str,
    log_dir: Path,
    report: Callable[[str], None],
    given: Collection[str] = (),
    *,
    makes_folder: bool = False,
) -> TierChoice:
    """Fetches the plugin if it is needed. `given`: the settings that were named for this start, and must take effect.
    `makes_folder`: the caller will create the store's folder. Raises LogctlError."""
    if URL_SETTING not in settings or not own_url(texts := store_settings(settings)):
        return TierChoice()
    stored = stored_tiering(log_dir)
    obstacle = apache_obstacle(texts, version, stored.metadata_level)
    if obstacle is None:
        try:
            return TierChoice(_plugin_settings(texts, report, makes_folder))
        except LogctlError as error:
            obstacle = TierObstacle(error.message.rstrip("."), (error.hint or _OWN_JARS).rstrip("."))
    if stored.topics:
        raise obstacle.refusal(stored.topics)
    if URL_SETTING in given:
        raise UsageError(f"Apache Kafka cannot use the configured remote storage: {obstacle.reason}", obstacle.remedy)
    return TierChoice(obstacle=obstacle)


def reported_choice(settings: Mapping[str, str], version: str, log_dir: Path, reporter: Reporter) -> TierChoice:
    """Return the choice for a start, and warn if tiered storage is off. Raises LogctlError."""
    choice = tier_choice(settings, version, log_dir, reporter.note)
    if choice.obstacle is not None:
        reporter.warn(f"Apache Kafka runs without tiered storage: {choice.obstacle.reason}; {choice.obstacle.remedy}")
    return choice


def _plugin_settings(texts: Mapping[str, str], report: Callable[[str], None], makes_folder: bool) -> dict[str, str]:
    settings = {SWITCH_SETTING: "true"}
    if texts.get(PLUGIN_CLASS, "").strip():
        return settings
    url = parse_url(own_url(texts))
    if not makes_folder and not Path(url.path).is_dir():
        hint = (
            "mount the volume of the tiered storage folder, or move the folder back; create an empty folder only if "
            "no segment has been uploaded yet"
        )
        raise UsageError(f"the tiered storage folder {url.path} does not exist", hint)
    if key_prefix := url.parameters.get("key_prefix"):
        settings["rsm.config.key.prefix"] = key_prefix
    if needs_fetched_plugin(texts):
        if not has_plugin():
            report("Aiven's plugin for tiered storage is not installed: downloading about 20 MB with Maven")
        settings[PLUGIN_PATH] = f"{fetch_plugin()}/*"
    return settings | {
        PLUGIN_CLASS: f"{_AIVEN}.RemoteStorageManager",
        "rsm.config.chunk.size": str(_CHUNK_BYTES),
        "rsm.config.storage.backend.class": f"{_AIVEN}.storage.filesystem.FileSystemStorage",
        "rsm.config.storage.root": url.path,
    }


def _metadata_manager(properties: Mapping[str, str]) -> dict[str, str]:
    """Apache Kafka reads and writes `__remote_log_metadata` as a client, which connects and logs in as a follower."""
    between_brokers = properties.get("inter.broker.listener.name") or properties.get("security.inter.broker.protocol")
    listener = (properties.get(_LISTENER) or between_brokers or "PLAINTEXT").strip().upper()
    protocol = protocols_of(properties).get(listener, listener)
    own = f"{LISTENER_PREFIX}{listener.lower()}."
    client = {"security.protocol": protocol}
    if protocol.endswith("SSL"):
        client |= _with_prefixes(properties, ("", own), _OF_TLS_CLIENTS)
    if protocol.startswith("SASL_"):
        mechanism = properties.get("sasl.mechanism.inter.broker.protocol", "GSSAPI").strip()
        client["sasl.mechanism"] = mechanism
        client |= _with_prefixes(properties, ("", own, f"{own}{mechanism.lower()}."), _OF_SASL_CLIENTS)
    usual_factor = properties.get("transaction.state.log.replication.factor", "3")
    factor = properties.get(f"{_TOPIC}.replication.factor", usual_factor)
    return {
        _LISTENER: listener,
        f"{_TOPIC}.replication.factor": factor,
        f"{_TOPIC}.min.isr": "1" if factor.strip() in ("1", "2") else "2",
        **{f"{_CLIENT}.{name}": text for name, text in client.items()},
    }


def _with_prefixes(properties: Mapping[str, str], prefixes: tuple[str, ...], kinds: tuple[str, ...]) -> dict[str, str]:
    """The settings of these kinds without their prefix; a later prefix takes precedence."""
    return {
        name.removeprefix(prefix): text
        for prefix in prefixes
        for name, text in properties.items()
        if name.startswith(prefix) and name.removeprefix(prefix).startswith(kinds)
    }
