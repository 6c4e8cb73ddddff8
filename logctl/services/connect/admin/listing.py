"""The listings of connectors, their offsets, and the plugins and loggers of workers."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, count, moment, plain
from logctl.admin.listings.listing import Listing, Nested
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import count_text

if TYPE_CHECKING:
    from logctl.services.connect.admin.status import Connector


class OfWorker(TypedDict):
    url: Annotated[str, "the URL of the Connect worker that answered"]


class ListedTask(TypedDict):
    id: int
    state: str
    worker: str | None
    cause: Annotated[str | None, "the root cause of the task's failure; null unless the task has failed"]


class ConnectorFacts(TypedDict):
    name: str
    type: Annotated[str, "the connector's type: source, sink or unknown"]
    plugin: str
    state: Annotated[
        str,
        "state of the connector itself, not of its tasks: running, paused, stopped, failed, unassigned or restarting",
    ]
    failed: Annotated[bool, "whether the connector or a task has failed"]
    task_count: int
    running_tasks: int
    failed_tasks: int
    lag: Annotated[int | None, "a sink connector's consumer lag, in records; null for a source connector or if unknown"]
    cause: Annotated[str | None, "the root cause of the connector's failure, or else of its first failed task"]


class ListedConnector(ConnectorFacts):
    worker: str | None
    tasks: list[ListedTask]


class ConnectorSetting(TypedDict):
    name: str
    value: Annotated[str, "the setting's value, with secrets replaced by '(not shown)'"]
    task: Annotated[int | None, "with --task-settings: id of the connector task whose setting this row shows"]


class DescribedConnector(ListedConnector):
    group: Annotated[str | None, "the consumer group of a sink connector"]
    topics: Annotated[
        list[str] | None, "the topics that the connector has used; null if the worker does not track topics"
    ]
    traces: Annotated[dict[str, str], "with --trace: the stack traces of the failed connector and its failed tasks"]
    settings: list[ConnectorSetting]


class ConnectorOffset(TypedDict):
    name: Annotated[
        str, "the partition that the offset belongs to: TOPIC:PARTITION for a sink connector, JSON for a source"
    ]
    partition: dict[str, Any] | None
    offset: dict[str, Any]


class ListedPlugin(TypedDict):
    name: Annotated[str, "the Connect plugin's class name"]
    type: str
    version: str | None


class PluginSetting(TypedDict):
    name: str
    type: str
    required: bool
    default: str | None
    importance: str
    documentation: str


class ListedLogger(TypedDict):
    name: str
    level: str
    modified_ms: int | None


class ConnectCluster(TypedDict):
    name: Annotated[str, "the URL of the Connect worker that answered"]
    version: str | None
    commit: str | None
    kafka_cluster_id: str | None
    health: Annotated[str | None, "the Connect worker's status from /health; null before Apache Kafka 3.9"]
    workers: Annotated[list[str], "the Connect workers that run a connector or a task"]
    connectors: int
    tasks: int


def connector_item(connector: Connector, lag: int | None) -> ListedConnector:
    states = [task.state for task in connector.tasks]
    return {
        "name": connector.name,
        "type": connector.type,
        "plugin": connector.plugin,
        "state": connector.instance.state,
        "failed": bool(connector.failures),
        "task_count": max(connector.task_count, len(states)),
        "running_tasks": states.count("running"),
        "failed_tasks": states.count("failed"),
        "lag": lag,
        "cause": connector.failures[0].cause if connector.failures else None,
        "worker": connector.instance.worker,
        "tasks": [
            {
                "id": task.task or 0,
                "state": task.state,
                "worker": task.worker,
                "cause": task.cause if task.state == "failed" else None,
            }
            for task in connector.tasks
        ],
    }


def connector_facts(item: Mapping[str, Any]) -> dict[str, Any]:
    return {field: item[field] for field in ConnectorFacts.__annotations__}


def offset_name(partition_json: str) -> str:
    """Returns TOPIC:PARTITION for a sink connector's partition, and the JSON for any other."""
    partition = json.loads(partition_json)
    is_of_sink = set(partition or ()) == {"kafka_topic", "kafka_partition"}
    return f"{partition['kafka_topic']}:{partition['kafka_partition']}" if is_of_sink else partition_json


def offset_item(partition: str, offset: str) -> ConnectorOffset:
    return {"name": offset_name(partition), "partition": json.loads(partition), "offset": json.loads(offset)}


def state_text(item: Mapping[str, Any]) -> str:
    """Connect reports a connector as running even when all its tasks have failed."""
    if item["state"] == "running" and item["failed_tasks"]:
        return "degraded" if item["running_tasks"] else "failed"
    return str(item["state"])


def _offset_text(item: Mapping[str, Any]) -> object:
    offset = item["offset"]
    return offset["kafka_offset"] if set(offset) == {"kafka_offset"} else json.dumps(offset, ensure_ascii=False)


def _headline(item: Mapping[str, Any]) -> str:
    lines = [f"{item['name']}: {item['type']} connector, {item['state']} on {item['worker'] or 'no worker'}"]
    if item["state"] == "failed":
        lines[0] += f": {item['cause']}"
    lines += [f"  {_task_text(task)}" for task in item["tasks"]]
    if item["topics"]:
        lines.append(f"  topics: {', '.join(item['topics'])}")
    if item["group"]:
        lines.append(f"  group: {item['group']}, lag {'unknown' if item['lag'] is None else count_text(item['lag'])}")
    for label, trace in item["traces"].items():
        lines += [f"  stack trace of {label}:", *(f"    {line.expandtabs(4)}" for line in trace.splitlines())]
    return "".join(f"{neutral(line)}\n" for line in lines)


def _setting_name(row: Mapping[str, Any]) -> str:
    return str(row["name"]) if row["task"] is None else f"task {row['task']}: {row['name']}"


def _tasks_text(item: Mapping[str, Any]) -> str | None:
    return "; ".join(map(_task_text, item["tasks"])) or None


def _task_text(task: Mapping[str, Any]) -> str:
    cause = f": {task['cause']}" if task["cause"] else ""
    return f"task {task['id']}: {task['state']} on {task['worker'] or 'no worker'}{cause}"


LISTED: Final = Listing(
    "connectors",
    ListedConnector,
    (
        plain("NAME", "name"),
        plain("TYPE", "type", spare=USEFUL),
        Column("STATE", state_text),
        Column(
            "TASKS",
            lambda item: f"{item['running_tasks']}/{item['task_count']}",
            number=True,
            key=lambda item: item["running_tasks"],
        ),
        count("LAG", "lag"),
        Column("PLUGIN", lambda item: item["plugin"].rpartition(".")[2], spare=DETAIL),
        plain("WORKER", "worker", wide=True),
        count("FAILED-TASKS", "failed_tasks", wide=True),
        plain("CAUSE", "cause", prose=True),
        Column("TASK-STATES", _tasks_text, wide=True, prose=True),
    ),
    also=OfWorker,
)
DESCRIBED: Final = Listing(
    "connectors",
    DescribedConnector,
    (Column("SETTING", _setting_name), plain("VALUE", "value", prose=True)),
    Nested(
        "settings",
        "CONNECTOR",
        _headline,
        (*LISTED.columns[1:], plain("GROUP", "group"), plain("TOPICS", "topics"), plain("TRACES", "traces")),
    ),
    OfWorker,
)
OFFSETS: Final = Listing(
    "offsets", ConnectorOffset, (plain("PARTITION", "name", prose=True), Column("OFFSET", _offset_text, prose=True))
)
PLUGINS: Final = Listing(
    "plugins", ListedPlugin, (plain("CLASS", "name"), plain("TYPE", "type"), plain("VERSION", "version")), also=OfWorker
)
PLUGIN_SETTINGS: Final = Listing(
    "settings",
    PluginSetting,
    (
        plain("NAME", "name"),
        plain("TYPE", "type", spare=USEFUL),
        plain("REQUIRED", "required", spare=USEFUL),
        plain("DEFAULT", "default", prose=True),
        plain("IMPORTANCE", "importance", wide=True),
        plain("DESCRIPTION", "documentation", prose=True),
    ),
)
LOGGERS: Final = Listing(
    "loggers",
    ListedLogger,
    (plain("LOGGER", "name"), plain("LEVEL", "level"), moment("MODIFIED", "modified_ms")),
    also=OfWorker,
)
CLUSTER: Final = Listing(
    "clusters",
    ConnectCluster,
    (
        plain("URL", "name"),
        plain("VERSION", "version"),
        plain("HEALTH", "health"),
        plain("KAFKA-CLUSTER", "kafka_cluster_id"),
        count("CONNECTORS", "connectors"),
        count("TASKS", "tasks"),
        plain("WORKERS", "workers", prose=True),
        plain("COMMIT", "commit", wide=True),
    ),
)
