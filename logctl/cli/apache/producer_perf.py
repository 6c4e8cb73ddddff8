"""kafka-producer-perf-test."""

from __future__ import annotations

import sys
import time
from typing import TYPE_CHECKING, Any, Final

from logctl.cli.apache.console_producer import produce_options
from logctl.cli.apache.failures import ScriptFailure, sentence
from logctl.cli.apache.options import Commands, GivenOptions, Misused
from logctl.cli.apache.session import client_properties, connected
from logctl.errors import LogctlError

if TYPE_CHECKING:
    from logctl.admin.records.perf import Load, PerfResult
    from logctl.client.producer import ProduceOptions

PURPOSE = "This tool is used to verify the producer performance."
OPTIONS = """
--bootstrap-server <String>       A broker, as HOST:PORT; or bootstrap.servers among the properties.
--command-config <String>         File of client properties.
--command-property <String>       Properties: acks=1 compression.type=lz4 batch.size=32768. Several may follow.
--help, -h                        Show this help.
--num-records <Long>              Number of records to write. Required.
--payload-delimiter <String>      No effect: --payload-file is not supported.
--payload-file <String>           Not supported.
--payload-monotonic               Not supported.
--print-metrics                   Not supported.
--producer-props <String>         The older name of --command-property.
--record-size <Integer>           Bytes of each record. Required.
--reporting-interval <Long>       Milliseconds between two lines of progress; 5000 by default.
--throughput <String>             Records per second; -1 for no limit. Required.
--topic <String>                  Topic to write to. Required.
--transaction-duration-ms <Long>  Not supported.
--transactional-id <String>       Not supported.
--version                         Show the version.
--warmup-records <Long>           Not supported.
"""
COMMANDS: Final[Commands] = {}
TAKES_WORDS: Final = True
_OLDER_NAME: Final = (
    "Option --producer-props has been deprecated and will be removed in a future version. Use --command-property "
    "instead."
)
_TUNING: Final = ("linger.ms", "buffer.memory")
_RECORD_MAX_BYTES: Final = 1 << 30
MB: Final = 1024 * 1024


def run(given: GivenOptions) -> int:
    for name in ("topic", "num-records", "throughput", "record-size"):
        if name not in given:
            raise Misused(f"kafka-producer-perf-test: error: argument --{name} is required")
    if "producer-props" in given:
        print(_OLDER_NAME)
    client = _with_properties(given)
    load, options = _load(given), _options(client)
    given.warnings += [f"{name} has no effect in logctl" for name in _TUNING if name in client_properties(client)]
    with connected(client, own=("acks", "compression.type", "batch.size", *_TUNING)) as session:
        from logctl.admin.records.perf import produce_load
        from logctl.cli.shell.confirm import check_allowed
        from logctl.client.producer import Producer

        topic = given.text("topic") or ""
        check_allowed(session, "record.perf", f"write records to topic {topic}")

        def make(done: Any) -> Producer:
            producer = Producer(session.cluster, topic, options, lambda: int(time.time() * 1000), done)
            producer.open(session.deadline)
            return producer

        progress = _Progress(given.number("reporting-interval") or 5000)
        print(_line(produce_load(make, load, time.monotonic, lambda: False, progress.show)))
    return 0


def _load(given: GivenOptions) -> Load:
    """Raises ScriptFailure."""
    from logctl.admin.records.perf import Load

    count, size_bytes = given.number("num-records") or 0, given.number("record-size") or 0
    if count <= 0 or not 0 <= size_bytes <= _RECORD_MAX_BYTES:
        raise ScriptFailure("--num-records must be greater than zero, and --record-size between 0 and 1 GiB")
    try:
        rate = float(given.text("throughput") or "")
    except ValueError:
        raise ScriptFailure(f"argument --throughput: '{given.text('throughput')}' is not a number") from None
    return Load(count, size_bytes, rate if 0 < rate < float("inf") else None, None)


def _with_properties(given: GivenOptions) -> GivenOptions:
    """The options with each property as a --command-property of its own: this script takes several behind one."""
    texts = [*given.texts("producer-props"), *given.texts("command-property"), *given.plain]
    has_address = any(text.startswith("bootstrap.servers=") for text in texts)
    if not has_address and not given.one_of(("bootstrap-server", "command-config")):
        raise Misused("At least one of --bootstrap-server, --command-property or --command-config must be specified.")
    pairs = [pair for pair in given.pairs if pair[0] not in ("command-property", "producer-props")]
    return GivenOptions(given.words, pairs + [("command-property", text) for text in texts], (), {}, last_wins=True)


def failed(error: LogctlError) -> int:
    print(sentence(error), file=sys.stderr)
    return 1


def _options(given: GivenOptions) -> ProduceOptions:
    """Raises ScriptFailure."""
    from logctl.client.producer import BATCH_BYTES

    size = client_properties(given).get("batch.size", str(BATCH_BYTES))
    if not size.isdecimal():
        raise ScriptFailure(f"Invalid value {size} for configuration batch.size: Not a number of type INT")
    return produce_options(given)._replace(batch_bytes=max(1, int(size)))


class _Progress:
    """Prints a line every `interval_ms`."""

    def __init__(self, interval_ms: int) -> None:
        self._interval_s = interval_ms / 1000
        self._next_s = self._interval_s

    def show(self, so_far: PerfResult) -> None:
        if so_far.elapsed_s >= self._next_s:
            self._next_s = so_far.elapsed_s + self._interval_s
            print(_line(so_far), flush=True)


def _line(result: PerfResult) -> str:
    """The last line is what scripts read."""
    latency: Any = result.latency
    rate, bytes_rate = result.records / result.elapsed_s, result.size_bytes / result.elapsed_s / MB
    shares = ", ".join(
        f"{latency.percentile(share) or 0:.0f} ms {name}"
        for share, name in ((0.5, "50th"), (0.95, "95th"), (0.99, "99th"), (0.999, "99.9th"))
    )
    return (
        f"{result.records} records sent, {rate:.6f} records/sec ({bytes_rate:.2f} MB/sec), "
        f"{latency.mean_ms or 0:.2f} ms avg latency, {latency.max_ms:.2f} ms max latency, {shares}."
    )
