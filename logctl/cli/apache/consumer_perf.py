"""kafka-consumer-perf-test."""

from __future__ import annotations

import time
from datetime import datetime
from typing import Final

from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import connected

PURPOSE = "This tool is used to verify the consumer performance."
OPTIONS = """
--bootstrap-server <String>      A broker, as HOST:PORT. Required.
--command-config <String>        File of client properties.
--command-property <String>      A property of the client, as name=value. May be repeated.
--date-format <String>           Not supported: the date format is fixed.
--fetch-size <Integer>           No effect: the option is accepted only for compatibility.
--from-latest                    Not supported: partitions are read from their beginning.
--group <String>                 No effect: the test joins no consumer group.
--help                           Show this help.
--hide-header                    Do not print column headers.
--include <String>               Not supported: name one topic with --topic.
--num-records <Long>             Number of records to read. Required.
--print-metrics                  Not supported: logctl has no Java client metrics.
--reporting-interval <Long>      No effect: the option is accepted only for compatibility.
--show-detailed-stats            Not supported: only the totals of the test are printed.
--socket-buffer-size <Integer>   No effect: the option is accepted only for compatibility.
--timeout <Long>                 Milliseconds to wait for a record; 10000 by default.
--topic <String>                 Topic to read. Required.
--version                        Show the version.
"""
_TITLES: Final = (
    "start.time, end.time, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, "
    "fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec"
)
_MB: Final = 1024 * 1024


def run(given: GivenOptions) -> int:
    if "topic" not in given:
        raise Misused("Exactly one of the following arguments is required: [topic], [include]")
    given.need("num-records", "bootstrap-server")
    if "messages" in [word.lstrip("-").partition("=")[0] for word in given.words]:
        print("Warning: --messages is deprecated. Use --num-records instead.")
    with connected(given) as session:
        from logctl.admin.records.perf import consume_load
        from logctl.client.consuming.consumer import ConsumeOptions, Consumer

        idle_s = (given.number("timeout") or 10_000) / 1000
        options = ConsumeOptions(stop=None, at_most=given.number("num-records"), idle_s=idle_s)
        begun_s, began = time.perf_counter(), datetime.now()
        consumer = Consumer(session.cluster, [given.text("topic") or ""], options)
        consumer.open(session.deadline)
        opened_ms = (time.perf_counter() - begun_s) * 1000
        read = consume_load(consumer, None, time.perf_counter, lambda: False, lambda result: None)
        whole_s, ended = time.perf_counter() - begun_s, datetime.now()
    if "hide-header" not in given:
        print(_TITLES)
    size, fetch_s = read.size_bytes / _MB, max(1e-3, read.elapsed_s)
    cells = (
        _moment(began), _moment(ended), f"{size:.4f}", f"{size / whole_s:.4f}", read.records,
        f"{read.records / whole_s:.4f}", f"{opened_ms:.0f}", f"{fetch_s * 1000:.0f}", f"{size / fetch_s:.4f}",
        f"{read.records / fetch_s:.4f}",
    )  # fmt: skip
    print(", ".join(map(str, cells)))
    return 0


def _moment(at: datetime) -> str:
    return f"{at:%Y-%m-%d %H:%M:%S}:{at.microsecond // 1000:03d}"
