"""All settings of a container's node. Later sources win: the defaults, the mounted server.properties, the variables,
lines added to /etc/kafka/kafka.properties, the mounted secrets, and `-c`. Nothing is written to a file, because
settings hold passwords.

Apache's image uses its default file only if nothing else is set, and does not start without process.roles. Here, the
defaults, and a mounted /etc/kafka/docker/server.properties, also complete settings that name neither roles nor a
quorum.
"""

from __future__ import annotations

import os
import socket
from collections.abc import Collection, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.files.text import reason
from logctl.engine.config import config_providers
from logctl.engine.config.addresses import ADVERTISED, PROTOCOLS, SEEDS, VOTERS
from logctl.engine.config.config_file import ConfigFileEntry, read_config
from logctl.local.container import volumes, zookeeper
from logctl.local.container.bitnami import MECHANISMS, Bitnami
from logctl.local.container.foreign_variables import ForeignVariables
from logctl.local.container.jaas_file import jaas_entries
from logctl.local.container.java_options import OPTION_VARIABLES, JavaOption, JavaOptions
from logctl.local.container.mounted_secrets import SECRET_VARIABLES, secret_entries
from logctl.local.container.variables import BITNAMI_PREFIX, variable_entries, variable_name
from logctl.security.secrets import Secret

ROOT_VARIABLE: Final = "LOGCTL_CONTAINER_ROOT"
"""Replaces / in the image's own paths: of the mounted settings, the secrets and the default log directories."""
DEFAULT_CLUSTER_ID: Final = "5L6g3nShT-eMCtK--X86sw"
"""That of Apache's image, so that the volumes of both images fit each other."""
_DEFAULTS_PLACE: Final = "the image's defaults"
_BEHIND_NAT: Final = dict.fromkeys(("max.connections.per.ip", "max.connection.creation.rate"), str(2**31 - 1))
"""All clients of a published port have one address, so no limit applies per address. `max.connections` still does."""
_ONE_REPLICA: Final = {
    "offsets.topic.replication.factor": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
}
_SINGLE_NODE: Final = {"process.roles": "broker,controller", "controller.listener.names": "CONTROLLER", **_ONE_REPLICA}
_SCRIPTS_FILE: Final = {
    "node.id": "1",
    "listeners": "PLAINTEXT://:9092,CONTROLLER://:9093",
    ADVERTISED: "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093",
    SEEDS: "localhost:9093",
    "log.dirs": volumes.SINGLE_NODE_FOLDER,
    **_SINGLE_NODE,
    **_BEHIND_NAT,
}
"""The image's own /opt/kafka/config/server.properties, which is for commands that call kafka-server-start.sh."""
_QUORUM_SETTINGS: Final = frozenset(("process.roles", VOTERS, SEEDS))
_VARIABLES_MARK: Final = b"# This file stands for the container's variables."


class ContainerSettings(NamedTuple):
    """`cluster_id`: the id that the volumes must have; empty for any id. `remarks`: sentences for the node's log about
    variables and files without effect. The other fields apply only when a volume is formatted."""

    entries: list[ConfigFileEntry]
    cluster_id: str
    remarks: list[str]
    new_cluster_id: str
    initial_controllers: str
    users: Mapping[str, Secret]


def container_settings(variables: Mapping[str, str], overrides: Sequence[ConfigFileEntry] = ()) -> ContainerSettings:
    """Return the settings that the variables and the mounted files give. Raises UsageError."""
    root = Path(variables.get(ROOT_VARIABLE) or "/")
    java, bitnami = JavaOptions(variables), Bitnami(variables, root)
    read_apart = {*OPTION_VARIABLES, *SECRET_VARIABLES, *bitnami.names}
    foreign = ForeignVariables({name: text for name, text in variables.items() if name not in read_apart})
    mounted = root / "mnt/shared/config"
    entries = _file_entries(file) if (file := bitnami.mounted("server.properties")) else []
    entries += _file_entries(mounted / "server.properties") + variable_entries(foreign.settings)
    if stands_for_variables(file := root / "etc/kafka/kafka.properties"):
        entries += _file_entries(file)
    default_file = root / "etc/kafka/docker/server.properties"
    default_entries = _file_entries(default_file)
    needs_defaults = _QUORUM_SETTINGS.isdisjoint(entry.name for entry in (*entries, *overrides))
    if needs_defaults:
        entries[:0] = default_entries
    secrets, remarks = secret_entries(variables, root / "etc/kafka/secrets", {entry.name for entry in entries})
    entries += [*secrets, *overrides]
    given = {entry.name for entry in entries}
    _refuse_edited_file(root / "opt/kafka/config/server.properties", given)
    if default_entries and not needs_defaults:
        remarks.append(f"{default_file}: no effect, because roles or a quorum are set; mount the file in {mounted}")
    zookeeper_variable = next(filter(variables.get, zookeeper.CONNECT_VARIABLES), "")
    if zookeeper_variable and given.isdisjoint(_QUORUM_SETTINGS):
        entries = zookeeper.single_broker_entries(entries, zookeeper_variable)
        remarks.append(zookeeper.RUNS_ALONE)
    defaults = _defaults(entries, is_bitnami=bitnami.describes_node, names_zookeeper=bool(zookeeper_variable))
    defaults |= _default_log_dirs(entries, root)
    entries = _completed(entries, [ConfigFileEntry(name, text, _DEFAULTS_PLACE) for name, text in defaults.items()])
    texts = {entry.name: entry.text for entry in config_providers.resolved(last_of_each(entries))}
    protocols = _listener_protocols(texts)
    entries = _with_full_host_name(entries, texts)
    java.refuse_protections(uses_tls=any(protocol.endswith("SSL") for protocol in protocols.values()))
    sasl_listeners = [name for name in protocols if protocols[name].startswith("SASL_")]
    if jaas_file := java.jaas_file or _mounted_jaas_file(bitnami):
        entries += jaas_entries(jaas_file, sasl_listeners, texts)
    logins, users = bitnami.logins(sasl_listeners, {entry.name: entry.text for entry in entries} | texts)
    entries = _completed(entries, [*logins, *bitnami.tls_entries(protocols)])
    remarks += [*java.remarks(), *foreign.remarks(), *bitnami.remarks(), *_misspelt_listeners(entries, protocols)]
    remarks += [f"{file}: no effect, because this node has no Log4j" for file in sorted(mounted.glob("*log4j*"))]
    cluster_id, new_cluster_id = variables.get("CLUSTER_ID", "").strip(), bitnami.cluster_id or DEFAULT_CLUSTER_ID
    return ContainerSettings(entries, cluster_id, remarks, new_cluster_id, bitnami.initial_controllers, users)


def stands_for_variables(file: Path) -> bool:
    """Return whether this is the image's kafka.properties, to which Confluent's image would write the variables."""
    if not os.path.isfile(file) or not os.access(file, os.R_OK):  # a pipe can be read only once
        return False
    with file.open("rb") as content:
        return content.read(len(_VARIABLES_MARK)) == _VARIABLES_MARK


def is_scripts_file(file: Path, texts: Mapping[str, str], root: Path) -> bool:
    """Return whether the file, whose settings are `texts`, is the image's own unedited server.properties."""
    return texts == _SCRIPTS_FILE and file.resolve().is_relative_to(root / "opt/kafka/config")


def _mounted_jaas_file(bitnami: Bitnami) -> JavaOption | None:
    file = bitnami.mounted("kafka_jaas.conf")
    return JavaOption(file.name, "", str(file)) if file else None


def _completed(entries: Sequence[ConfigFileEntry], defaults: Sequence[ConfigFileEntry]) -> list[ConfigFileEntry]:
    given = {entry.name for entry in entries}
    return [*(entry for entry in defaults if entry.name not in given), *entries]


def last_of_each(entries: Sequence[ConfigFileEntry]) -> list[ConfigFileEntry]:
    """Return the entries that no later entry overrides."""
    return list({entry.name: entry for entry in entries}.values())


def _file_entries(file: Path) -> list[ConfigFileEntry]:
    """Return the settings of a file that may be absent. Raises UsageError."""
    try:
        file.open("rb").close()
    except FileNotFoundError, NotADirectoryError:
        return []
    except OSError as error:
        raise UsageError(
            f"{file} cannot be read: {reason(error)}", "make the file and its folder readable by the container's user"
        ) from None
    return read_config(str(file))


def _refuse_edited_file(file: Path, given: Collection[str]) -> None:
    """Raise UsageError if the scripts' file has an edited setting that no other source gives."""
    for entry in last_of_each(_file_entries(file)):
        if entry.name not in given and entry.text != _SCRIPTS_FILE.get(entry.name):
            raise UsageError(
                f"{entry.place}: the file was edited, but only kafka-server-start.sh reads it, so this setting would "
                "have no effect",
                "mount the file as /mnt/shared/config/server.properties instead",
            )


def _defaults(entries: Sequence[ConfigFileEntry], *, is_bitnami: bool, names_zookeeper: bool) -> dict[str, str]:
    """Return the defaults of the other images where they differ from this node's."""
    texts = {entry.name: entry.text for entry in entries}
    defaults = {"listeners": "PLAINTEXT://:9092"} | _BEHIND_NAT
    if is_bitnami:
        defaults |= _ONE_REPLICA | {"sasl.enabled.mechanisms": ",".join(MECHANISMS)}
    # Files for confluent-local often name the voter, but leave the roles, the id and the protocols to that image.
    if _QUORUM_SETTINGS.isdisjoint(texts) or texts.keys().isdisjoint(("process.roles", "node.id", "broker.id")):
        defaults |= _SINGLE_NODE
        if "broker.id" not in texts:
            defaults["node.id"] = "1"
        if "listeners" not in texts and not is_bitnami and not names_zookeeper:
            defaults[ADVERTISED] = "PLAINTEXT://localhost:9092"
        if "PLAINTEXT_HOST" in _addresses(texts, "listeners"):
            defaults[PROTOCOLS] = "PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT,CONTROLLER:PLAINTEXT"
    return defaults


def _default_log_dirs(entries: Sequence[ConfigFileEntry], root: Path) -> dict[str, str]:
    """Return log.dirs unless the entries name a log directory. Raises UsageError."""
    by_name = {entry.name: entry for entry in entries}
    fallback = volumes.SINGLE_NODE_FOLDER if _QUORUM_SETTINGS.isdisjoint(by_name) else volumes.BROKER_FOLDER
    named = by_name.get("log.dirs") or by_name.get("log.dir")
    if named is None:
        metadata_dir = by_name["metadata.log.dir"].text if "metadata.log.dir" in by_name else ""
        return {"log.dirs": str(volumes.default_log_dir(root, fallback, metadata_dir))}
    folder = root / fallback[1:]
    if named.place.startswith(BITNAMI_PREFIX) and str(folder) not in named.text and volumes.has_data(folder):
        raise UsageError(
            f"{named.place} names another log directory than {folder}, which holds a node's data",
            "set KAFKA_LOG_DIRS to the folder whose data you want",
        )
    return {}


def _listener_protocols(texts: Mapping[str, str]) -> dict[str, str]:
    """Return the security protocol of each listener that the node opens or connects to. The node checks them later."""
    mapped = dict(item.partition(":")[::2] for item in _items(texts, PROTOCOLS))
    names = [*_addresses(texts, "listeners"), *_items(texts, "controller.listener.names")]
    protocols = {name.upper(): protocol.upper() for name, protocol in mapped.items()}
    return {name: protocols.get(name, name) for name in map(str.upper, names)}


def _with_full_host_name(entries: list[ConfigFileEntry], texts: Mapping[str, str]) -> list[ConfigFileEntry]:
    """Return the entries with the fully qualified name for advertised addresses without a host, as in Apache Kafka.
    The short name of a pod does not resolve in other pods."""
    addresses = _addresses(texts, "listeners") | _addresses(texts, ADVERTISED)
    unnamed = {name: address for name, address in addresses.items() if address.startswith(":")}
    if not unnamed or not (host := socket.getfqdn()).startswith(f"{socket.gethostname()}."):
        return entries
    addresses = _addresses(texts, ADVERTISED) | {name: host + address for name, address in unnamed.items()}
    text = ",".join(f"{name}://{address}" for name, address in addresses.items())
    place = next((entry.place for entry in reversed(entries) if entry.name == ADVERTISED), _DEFAULTS_PLACE)
    return [*entries, ConfigFileEntry(ADVERTISED, text, place)]


def _addresses(texts: Mapping[str, str], setting: str) -> dict[str, str]:
    pairs = (item.partition("://") for item in _items(texts, setting))
    return {name.upper(): address for name, _, address in pairs}


def _items(texts: Mapping[str, str], setting: str) -> list[str]:
    return [item for item in "".join(texts.get(setting, "").split()).split(",") if item]


def _misspelt_listeners(entries: Sequence[ConfigFileEntry], listeners: Collection[str]) -> Iterator[str]:
    """Yield a remark for each variable that has one underscore for an underscore or a dash in a listener's name."""
    for listener in map(str.lower, listeners):
        prefix = f"listener.name.{listener}."
        misspelt = prefix.replace("_", ".").replace("-", ".")
        for entry in entries:
            if misspelt != prefix and entry.name.startswith(misspelt):
                variable = variable_name(prefix + entry.name.removeprefix(misspelt))
                yield f"{entry.place}: no effect on listener {listener.upper()}; write {variable}"
