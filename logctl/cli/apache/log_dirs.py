"""kafka-log-dirs."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Any

from logctl.cli.apache.failures import ScriptFailure, java_class
from logctl.cli.apache.options import GivenOptions
from logctl.cli.apache.session import connected

if TYPE_CHECKING:
    from logctl.client.admin.log_dirs import BrokerLogDir

PURPOSE = "This tool helps to query log directory usage on the specified brokers."
OPTIONS = """
--bootstrap-server <String>  A broker, as HOST:PORT. Required.
--broker-list <String>       Show only the log directories of these broker ids, such as 1,2.
--command-config <String>    File of client properties.
--describe                   Show the log directories as JSON. Required.
--help                       Show this help.
--topic-list <String>        Show only the replicas of these topics, such as orders,payments.
--version                    Show the version.
"""


def run(given: GivenOptions) -> int:
    given.need("describe", "bootstrap-server")
    wanted = [one for one in (given.text("broker-list") or "").split(",") if one]
    for one in wanted:
        if not re.fullmatch(r"[0-9]+", one):
            raise ScriptFailure(f'For input string: "{one}"', "java.lang.NumberFormatException")
    topics = {one for one in (given.text("topic-list") or "").split(",") if one}
    with connected(given, "describeLogDirs") as session:
        from logctl.client.admin.log_dirs import describe_log_dirs

        session.cluster.refresh(session.deadline)
        there = sorted(session.cluster.brokers)
        brokers = sorted({int(one) for one in wanted}) or there
        unknown = [str(one) for one in brokers if one not in there]
        if unknown:
            raise ScriptFailure(
                f"ERROR: The given brokers do not exist from --broker-list: {','.join(unknown)}. Current existent "
                f"brokers: {','.join(map(str, there))}"
            )
        print("Querying brokers for log directories information", flush=True)
        found = describe_log_dirs(session.cluster, session.deadline, brokers)
        for failure in found.failures.values():
            raise failure
    print(f"Received log directory information from brokers {','.join(map(str, brokers))}")
    described = [
        {"broker": broker, "logDirs": [_directory(one, topics) for one in found.found if one.broker == broker]}
        for broker in brokers
    ]
    print(json.dumps({"brokers": described, "version": 1}, separators=(",", ":"), ensure_ascii=False))
    return 0


def _directory(one: BrokerLogDir, topics: set[str]) -> dict[str, Any]:
    replicas = [
        {
            "partition": f"{replica.topic}-{replica.partition}",
            "size": replica.size_bytes,
            "offsetLag": replica.offset_lag,
            "isFuture": replica.is_future,
        }
        for replica in sorted(one.replicas)
        if not topics or replica.topic in topics
    ]
    return {
        "partitions": replicas, "error": None if one.failure is None else java_class(one.failure), "logDir": one.path
    }  # fmt: skip
