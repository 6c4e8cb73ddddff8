"""Whether an engine can read the remote segments that a node's settings describe.

logctl reads a store itself. Apache Kafka needs a plugin: the operator's own, or Aiven's from Maven, which has a backend
for folders only and does not load in Apache Kafka 4.4. The checks are pure, so that a start and a rolling switch decide
alike.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from logctl.common.errors import Declined, UsageError
from logctl.tier.aiven_settings import plugin_store
from logctl.tier.metadata_configs import KEEPS_ALL, losing_configs
from logctl.tier.names import METADATA_TOPIC, PLUGIN_FEATURE_LEVELS, PLUGIN_METADATA_LEVEL, SWITCH_SETTING, URL_SETTING
from logctl.tier.store_url import StoreUrl, parse_url

KAFKA_WITH_PLUGIN: Final = "4.3.1"
"""The newest Apache Kafka that can load the plugin from Maven: 4.4 has moved a class that the plugin uses."""
PLUGIN_CLASS: Final = "remote.log.storage.manager.class.name"
PLUGIN_PATH: Final = "remote.log.storage.manager.class.path"
_METADATA_CLASS: Final = "remote.log.metadata.manager.class.name"
_RELEASE: Final = KAFKA_WITH_PLUGIN.rpartition(".")[0]
_OWN_PLUGIN: Final = f"set {PLUGIN_CLASS} and {PLUGIN_PATH} to a build of Aiven's tiered storage plugin"
_NAMED_TOPICS: Final = 5


class TierObstacle(NamedTuple):
    """Why an engine cannot use the store."""

    reason: str
    remedy: str

    def refusal(self, topics: Sequence[str]) -> Declined:
        """The error for a change of engine with these tiered topics."""
        more = f" and {len(topics) - _NAMED_TOPICS} more" if len(topics) > _NAMED_TOPICS else ""
        names = ("topic " if len(topics) == 1 else "topics ") + ", ".join(topics[:_NAMED_TOPICS]) + more
        return Declined(
            f"the records of {names} in remote storage would be unreadable: {self.reason}",
            f"{self.remedy}; or first take the topics out of tiered storage with `logctl tier disable`",
        )


def own_url(settings: Mapping[str, str]) -> str:
    """The value of remote.log.storage.url; empty where tiered storage is switched off."""
    return "" if _is_off(settings) else settings.get(URL_SETTING, "").strip()


def needs_fetched_plugin(settings: Mapping[str, str]) -> bool:
    """Whether Apache Kafka depends on the plugin from Maven with these settings."""
    return bool(own_url(settings)) and not _is_set(settings, PLUGIN_CLASS) and not _is_set(settings, PLUGIN_PATH)


def required_metadata_level(features: Mapping[str, int]) -> int:
    """Return the metadata.version of the oldest Apache Kafka that reads a cluster with these feature levels."""
    is_newer = any(features.get(name, 0) > level for name, level in PLUGIN_FEATURE_LEVELS.items())
    return max(features.get("metadata.version", 0), PLUGIN_METADATA_LEVEL + 1 if is_newer else 0)


def kafka_version_for(settings: Mapping[str, str], metadata_level: int) -> str | None:
    """The Apache Kafka to run when none is named; None for the default. `metadata_level` is 0 in a new cluster."""
    can_tier = own_url(settings) and apache_obstacle(settings, KAFKA_WITH_PLUGIN, metadata_level) is None
    return KAFKA_WITH_PLUGIN if can_tier else None


def apache_obstacle(settings: Mapping[str, str], version: str, metadata_level: int) -> TierObstacle | None:
    """None if this version of Apache Kafka can use the store. Raises UsageError for a URL that cannot be used."""
    url, is_release = own_url(settings), version.startswith(f"{_RELEASE}.")
    if _is_off(settings) or not (url or _is_set(settings, PLUGIN_CLASS)):
        return _without_store()
    if _is_set(settings, PLUGIN_CLASS):
        if url and (obstacle := _of_plugin(settings)):
            return obstacle
    elif (scheme := parse_url(url).scheme) not in ("file", "s3"):
        return TierObstacle(
            f"logctl cannot set up Apache Kafka's tiered storage for a {scheme}:// store",
            f"to use a {scheme}:// store, run the nodes with logctl's own broker, not with Apache Kafka",
        )
    elif scheme != "file":
        return TierObstacle(
            "Apache Kafka needs a plugin for an s3:// store, and logctl can fetch a plugin only for a file:// store",
            f"{_OWN_PLUGIN} with an S3 backend, and rsm.config.* to the same bucket and prefix as {URL_SETTING}",
        )
    if metadata_level > PLUGIN_METADATA_LEVEL and (is_release or needs_fetched_plugin(settings)):
        return TierObstacle(
            f"Aiven's tiered storage plugin from Maven needs Apache Kafka {_RELEASE}, which cannot read this "
            "cluster's newer metadata.version or share.version",
            f"set {PLUGIN_PATH} to a build of Aiven's tiered storage plugin that loads in Apache Kafka 4.4, and "
            "run Apache Kafka 4.4",
        )
    if needs_fetched_plugin(settings) and not is_release:
        return TierObstacle(
            f"Aiven's tiered storage plugin from Maven needs Apache Kafka {_RELEASE}, not {version}",
            f"choose Apache Kafka {KAFKA_WITH_PLUGIN} with --kafka-version or --kafka-home",
        )
    return None


def retention_obstacle(metadata_configs: Mapping[str, str | None]) -> TierObstacle | None:
    """None if Apache Kafka keeps all records of the metadata topic with these effective configs. logctl always does."""
    if not (losing := losing_configs(metadata_configs)):
        return None
    wanted = " ".join(f"{name}={text}" for name, text in KEEPS_ALL.items())
    return TierObstacle(
        f"after a switch to Apache Kafka, the nodes would remove records of the topic {METADATA_TOPIC}, which is set "
        f"to {', '.join(losing)}",
        f"run `logctl config set --topic {METADATA_TOPIC} {wanted}` before switching the nodes to Apache Kafka",
    )


def logctl_obstacle(settings: Mapping[str, str]) -> TierObstacle | None:
    """None if logctl's engine can use the store."""
    if _is_off(settings) or not (own_url(settings) or _is_set(settings, PLUGIN_CLASS)):
        return _without_store()
    if settings.get(_METADATA_CLASS, "").strip().rpartition(".")[2] not in ("", "TopicBasedRemoteLogMetadataManager"):
        return TierObstacle(
            f"logctl cannot read the list of remote segments kept by the custom class in the setting {_METADATA_CLASS}",
            "keep running the nodes on Apache Kafka instead of logctl's broker engine",
        )
    return _of_plugin(settings) if _is_set(settings, PLUGIN_CLASS) else None


def _of_plugin(settings: Mapping[str, str]) -> TierObstacle | None:
    """None if the operator's plugin has logctl's object layout, in the store of remote.log.storage.url if it is set."""
    remedy = (
        "to share a remote store between logctl and Apache Kafka, use Aiven's tiered storage plugin with its "
        "compression and encryption switched off"
    )
    try:
        found = plugin_store(settings)
    except UsageError as error:
        return TierObstacle(error.message, remedy)
    if found and (url := own_url(settings)) and _place(found) != _place(parse_url(url)):
        return TierObstacle(
            f"rsm.config.* names the store {_place(found)}, but {URL_SETTING} names {_place(parse_url(url))}",
            f"name the same folder, or the same bucket and prefix, in rsm.config.* and {URL_SETTING}",
        )
    return None


def _place(url: StoreUrl) -> str:
    """The common start of the objects' URLs. The endpoint is left out: one server may have several addresses."""
    return f"{url.place.rstrip('/')}/{url.parameters.get('key_prefix', '')}"


def _without_store() -> TierObstacle:
    return TierObstacle(
        "the node's settings name no remote store, or have tiered storage switched off",
        f"switch tiered storage on, and set {URL_SETTING} to the remote store that holds the uploaded records",
    )


def _is_set(settings: Mapping[str, str], name: str) -> bool:
    return bool(settings.get(name, "").strip())


def _is_off(settings: Mapping[str, str]) -> bool:
    implied = "true" if _is_set(settings, URL_SETTING) else "false"
    return settings.get(SWITCH_SETTING, implied).strip().lower() != "true"
