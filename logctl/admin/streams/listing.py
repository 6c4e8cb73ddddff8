"""Kafka Streams applications as front ends list them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Annotated, Any, Final, TypedDict

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, count, plain, size
from logctl.admin.listings.listing import Listing, Nested, OfCluster
from logctl.admin.listings.text import neutral
from logctl.admin.listings.wording import counted


class ApplicationThread(TypedDict):
    name: str
    member: Annotated[str, "the Kafka Streams thread's member id in the application's group"]
    active_tasks: Annotated[
        list[str] | None,
        "ids of the active tasks, as SUBTOPOLOGY_PARTITION; null if not reported, as during a rebalance",
    ]
    standby_tasks: Annotated[list[str] | None, "ids of standby and warm-up tasks; null: not reported"]


class ApplicationInstance(TypedDict):
    process_id: Annotated[
        str | None, "the Kafka Streams instance's process id; null if not reported, as during a rebalance"
    ]
    client_id: str
    host: str
    threads: list[ApplicationThread]


class ApplicationTopic(TypedDict):
    topic: str
    role: Annotated[str, "the topic's role: input, changelog, repartition, subscription (foreign-key join) or internal"]
    partitions: Annotated[
        int | None, "number of partitions; null: the topic does not exist, or describing it is not permitted"
    ]
    lag: Annotated[int | None, "number of unread records in the topic; null: no committed offset, or not reported"]
    size_bytes: Annotated[int | None, "size of an internal topic on its leaders; null: input topic, or not reported"]
    doubt: Annotated[
        str | None, "why it is uncertain that the Kafka Streams application owns this topic; null if it is certain"
    ]


class ListedApplication(TypedDict):
    name: Annotated[str, "the application id"]
    state: Annotated[
        str,
        "state of the Kafka Streams application's group; Stopped: no members; "
        "NoGroup: the group does not exist, and only the application's internal topics are left",
    ]
    protocol: Annotated[str | None, "the group protocol, classic or streams; null: the application has no group"]
    instance_count: int
    thread_count: int
    lag: Annotated[
        int | None, "number of unread records in the input topics; null: no committed offset, or not reported"
    ]
    input_topics: list[str]
    internal_topic_count: int
    internal_bytes: Annotated[
        int | None, "size of the application's internal topics on their leaders; null: not reported"
    ]


class DescribedApplication(ListedApplication):
    instances: list[ApplicationInstance]
    topics: list[ApplicationTopic]


_APPLICATION_COLUMNS: Final = (
    plain("STATE", "state"),
    plain("PROTOCOL", "protocol", wide=True),
    count("INSTANCES", "instance_count"),
    count("THREADS", "thread_count", spare=DETAIL),
    count("INPUT-LAG", "lag"),
    count("INTERNAL-TOPICS", "internal_topic_count", spare=USEFUL),
    size("INTERNAL-SIZE", "internal_bytes", spare=USEFUL),
    plain("INPUT-TOPICS", "input_topics", wide=True, prose=True),
)

LISTED = Listing("applications", ListedApplication, (plain("NAME", "name"), *_APPLICATION_COLUMNS), also=OfCluster)

TOPIC_COLUMNS: Final = (
    plain("TOPIC", "topic"),
    Column("ROLE", lambda row: row["role"] + "?" * bool(row["doubt"]), value=lambda row: row["role"]),
    count("PARTITIONS", "partitions", spare=USEFUL),
    count("LAG", "lag"),
    size("SIZE", "size_bytes"),
    plain("DOUBT", "doubt", wide=True, prose=True),
)

DESCRIBED = Listing(
    "applications",
    DescribedApplication,
    TOPIC_COLUMNS,
    Nested("topics", "APPLICATION", lambda item: _headline(item), _APPLICATION_COLUMNS),
    OfCluster,
)


def _headline(item: Mapping[str, Any]) -> str:
    parts = [f"application {item['name']}", f"state {item['state']}"]
    parts += [f"protocol {item['protocol']}"] if item["protocol"] else []
    parts += [counted(item["instance_count"], "instance"), counted(item["thread_count"], "thread")]
    return "".join(f"{neutral(line)}\n" for line in (", ".join(parts), *instance_lines(item), *doubt_lines(item)))


def instance_lines(item: Mapping[str, Any]) -> Iterator[str]:
    for instance in item["instances"]:
        process_id, client_id = instance["process_id"], instance["client_id"]
        process = f", process {process_id}" if process_id and process_id not in client_id else ""
        yield f"instance {client_id} on {instance['host']}{process}"
        for thread in instance["threads"]:
            yield f"  {thread['name']}: {_tasks_text(thread['active_tasks'], thread['standby_tasks'])}"


def doubt_lines(item: Mapping[str, Any]) -> Iterator[str]:
    return (f"? {row['topic']}: {row['doubt']}" for row in item["topics"] if row["doubt"])


def _tasks_text(active: Sequence[str] | None, standby: Sequence[str] | None) -> str:
    if active is None:
        return "tasks not reported"
    kinds = (f"{kind} tasks {' '.join(tasks)}" for kind, tasks in (("active", active), ("standby", standby)) if tasks)
    return "; ".join(kinds) or "no tasks"
