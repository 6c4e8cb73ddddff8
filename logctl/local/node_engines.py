"""The engine of each node of a data folder, after a switch.

    DATA/engines.json    the engine of the folder's nodes, the nodes with the other engine, the Apache Kafka to run

A folder keeps the layout that it was created with (`nodes.json` or `apache/cluster.json`), which decides ids, ports and
settings. This file only decides which program runs a node. Without it, that is the engine of the layout.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final, NamedTuple

from logctl.common.errors import OperationFailed
from logctl.common.reserve_file import write_with_reserve

ENGINE_NAMES: Final = {"logctl": "logctl's own broker", "apache": "Apache Kafka"}
ENGINES: Final = tuple(ENGINE_NAMES)
APACHE_FOLDER: Final = "apache"
APACHE_MEMORY: Final = "cluster.json"
ENGINES_FILE: Final = "engines.json"
_FORM: Final = 1


class NodeEngines(NamedTuple):
    """`engine` runs all nodes but the `exceptions`, and new nodes. `kafka_version` and `kafka_home`: None for the
    default."""

    engine: str
    exceptions: Mapping[int, str] = {}
    kafka_version: str | None = None
    kafka_home: str | None = None

    def of(self, node_id: int) -> str:
        return self.exceptions.get(node_id, self.engine)

    def with_node(self, node_id: int, engine: str, node_ids: list[int]) -> NodeEngines:
        """The same with the engine of one node changed. When all `node_ids` have it, new nodes get it too."""
        engines = {other: self.of(other) for other in node_ids} | {node_id: engine}
        common = engine if set(engines.values()) == {engine} else self.engine
        return self._replace(engine=common, exceptions={key: own for key, own in engines.items() if own != common})

    def with_kafka(self, version: str | None, home: str | None) -> NodeEngines:
        """The same with another Apache Kafka, if one is named."""
        return self._replace(kafka_version=version, kafka_home=home) if version or home else self


def read_document(path: Path) -> dict[str, Any]:
    """The JSON object in a file; empty if the file is missing or damaged."""
    try:
        document = json.loads(path.read_text(encoding="utf-8"))
    except OSError, ValueError:
        return {}
    return document if isinstance(document, dict) else {}


def engine_of(data: Path) -> str:
    """The engine whose layout a data folder has: "logctl" or "apache". Nodes may have switched."""
    return "apache" if read_document(data / APACHE_FOLDER / APACHE_MEMORY).get("engine") == "apache" else "logctl"


def is_switched(folder: Path) -> bool:
    """Whether a node of the folder has ever changed its engine, beside others."""
    return (folder / ENGINES_FILE).exists()


def load_engines(folder: Path) -> NodeEngines:
    """Raises OperationFailed."""
    path = folder / ENGINES_FILE
    try:
        document = json.loads(path.read_text(encoding="utf-8"))
        if document["form"] != _FORM:
            raise OperationFailed(f"{path} was written by a newer logctl", "upgrade logctl")
        exceptions = {int(node_id): engine for node_id, engine in document["exceptions"].items()}
        if not {document["engine"], *exceptions.values()}.issubset(ENGINES):
            raise ValueError("unknown engine")
        return NodeEngines(document["engine"], exceptions, document["kafka_version"], document["kafka_home"])
    except FileNotFoundError, NotADirectoryError:
        return NodeEngines(engine_of(folder))
    except (OSError, ValueError, KeyError, TypeError, AttributeError) as problem:
        cause = f"the JSON field {problem} is missing" if isinstance(problem, KeyError) else problem
        raise OperationFailed(
            f"{path} cannot be read: {cause}",
            f"stop all nodes, delete {path.name} (it names each node's engine), and run `logctl up --engine NAME`",
        ) from None


def kafka_version_of(folder: Path) -> str | None:
    """The version of Apache Kafka that the folder has stored; None for the default. Raises OperationFailed."""
    if version := load_engines(folder).kafka_version:
        return version
    if is_switched(folder) and engine_of(folder) != "apache":
        return None
    layout = read_document(folder / APACHE_FOLDER / APACHE_MEMORY)  # a start reports a damaged layout
    return str(layout["version"]) if "version" in layout else None


def save_engines(folder: Path, engines: NodeEngines) -> None:
    """Raises OperationFailed."""
    path = folder / ENGINES_FILE
    try:
        write_with_reserve(path, json.dumps({"form": _FORM, **engines._asdict()}, indent=2) + "\n")
    except OSError as error:
        message = f"cannot save each node's engine (logctl or Apache Kafka) in {path}: {error.strerror}"
        raise OperationFailed(message) from error
