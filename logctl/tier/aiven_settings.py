"""The store that the settings of Aiven's plugin name, so that a config file of Apache Kafka works as it is."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Final

from logctl.common.errors import UsageError
from logctl.tier import names
from logctl.tier.store_url import StoreUrl, parse_url

_MANAGER_SETTING: Final = "remote.log.storage.manager.class.name"
_PACKAGE: Final = "io.aiven.kafka.tieredstorage."
_PREFIX: Final = "rsm.config."


def plugin_store(settings: Mapping[str, str]) -> StoreUrl | None:
    """None if the settings name no plugin. Raises UsageError with the reason why its store cannot be used."""
    manager, plugin = settings.get(_MANAGER_SETTING, "").strip(), _of_plugin(settings)
    if not manager:
        return None
    if manager != f"{_PACKAGE}RemoteStorageManager":
        raise UsageError(f"logctl cannot run the remote storage manager {manager}, which is a Java class")
    for feature in ("compression", "encryption"):
        if plugin.get(f"{feature}.enabled", "").lower() == "true":
            raise UsageError(f"logctl does not support {_PREFIX}{feature}.enabled=true")
    if plugin.get("segment.format", "kafka").lower() != "kafka":
        raise UsageError(f"logctl supports only {_PREFIX}segment.format=kafka")
    folder, _, key_prefix = plugin.get("key.prefix", "").rpartition("/")
    backend = _required(plugin, "storage.backend.class")
    parameters = {"key_prefix": key_prefix}
    if backend == f"{_PACKAGE}storage.filesystem.FileSystemStorage":
        store = StoreUrl("file", "", os.path.abspath(_required(plugin, "storage.root")))
        parameters["key_prefix"] = plugin.get("key.prefix", "")  # the root must exist, the folders below it need not
    elif backend == f"{_PACKAGE}storage.s3.S3Storage":
        store = StoreUrl("s3", _required(plugin, "storage.s3.bucket.name"), folder)
        parameters["region"] = plugin.get("storage.s3.region", "")
        parameters["endpoint"] = plugin.get("storage.s3.endpoint.url", "")
        parameters["path_style"] = plugin.get("storage.s3.path.style.access.enabled", "").lower()
    else:
        raise UsageError(f"logctl supports the file system and S3 backends of Aiven's plugin, but not {backend}")
    return parse_url(store._replace(parameters={name: text for name, text in parameters.items() if text}).text)


def plugin_credentials(settings: Mapping[str, str]) -> dict[str, str]:
    """The plugin's credentials for S3, under the names of our settings."""
    plugin = _of_plugin(settings)
    found = {
        names.S3_KEY_ID: plugin.get("storage.aws.access.key.id", ""),
        names.S3_SECRET_KEY: plugin.get("storage.aws.secret.access.key", ""),
    }
    if plugin.get("storage.aws.credentials.provider.class", "").endswith(".InstanceProfileCredentialsProvider"):
        found[names.INSTANCE_METADATA] = "true"
    return {name: text for name, text in found.items() if text}


def _of_plugin(settings: Mapping[str, str]) -> dict[str, str]:
    return {name.removeprefix(_PREFIX): text.strip() for name, text in settings.items() if name.startswith(_PREFIX)}


def _required(plugin: Mapping[str, str], name: str) -> str:
    if not plugin.get(name):
        raise UsageError(f"{_PREFIX}{name} is not set")
    return plugin[name]
