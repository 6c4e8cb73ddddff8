"""kafka-producer-perf-test."""

from __future__ import annotations

import time
import uuid
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.cli.apache.console_producer import produce_options
from logctl.cli.apache.failures import ScriptFailure
from logctl.cli.apache.options import Commands, GivenOptions, Misused
from logctl.cli.apache.session import client_properties, connected
from logctl.client.deadline import now_ms

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.records.perf import Load, PerfResult
    from logctl.client.producing.producer import ProduceOptions

PURPOSE = "This tool is used to verify the producer performance."
OPTIONS = """
--bootstrap-server <String>       A broker, as HOST:PORT. Required unless the property bootstrap.servers is given.
--command-config <String>         File of client properties.
--command-property <String>       One or more producer properties, such as acks=1 compression.type=lz4.
--help, -h                        Show this help.
--num-records <Long>              Number of records to write. Required.
--payload-delimiter <String>      No effect: --payload-file is not supported.
--payload-file <String>           Not supported: logctl generates the records; set their size with --record-size.
--payload-monotonic               Not supported: logctl generates the records; set their size with --record-size.
--print-metrics                   Not supported: logctl has no Java client metrics.
--producer-props <String>         The older name of --command-property.
--record-size <Integer>           Size of each record in bytes. Required.
--reporting-interval <Long>       Milliseconds between two lines of progress; 5000 by default.
--throughput <String>             Maximum records per second to write; -1 for no limit. Required.
--topic <String>                  Topic to write to. Required.
--transaction-duration-ms <Long>  Write in transactions, and commit after this many milliseconds; 3000 by default.
--transactional-id <String>       Write in transactions with this transactional id; by default a random id.
--version                         Show the version.
--warmup-records <Long>           Not supported: the test has no warm-up phase.
"""
COMMANDS: Final[Commands] = {}
TAKES_WORDS: Final = True
_OLDER_NAME: Final = (
    "Option --producer-props has been deprecated and will be removed in a future version. Use --command-property "
    "instead."
)
_TUNING: Final = ("linger.ms", "buffer.memory")
_OWN: Final = ("acks", "compression.type", "batch.size", "transactional.id", "transaction.timeout.ms", *_TUNING)
_RECORD_MAX_BYTES: Final = 1 << 30
_CONFIG_EXCEPTION: Final = "org.apache.kafka.common.config.ConfigException"
MB: Final = 1024 * 1024


def run(given: GivenOptions) -> int:
    for name in ("topic", "num-records", "throughput", "record-size"):
        if name not in given:
            raise Misused(f"kafka-producer-perf-test: error: argument --{name} is required")
    if "producer-props" in given:
        print(_OLDER_NAME)
    client = _with_properties(given)
    load, options = _load(given), _options(client)
    ignored = [name for name in _TUNING if name in client_properties(client)]
    given.warnings += [f"the producer property {name} has no effect in logctl" for name in ignored]
    transactions = _transactions(given, client_properties(client), options)
    with connected(client, own=_OWN) as session:
        print(_line(_measure(session, given, load, options, transactions)))
    return 0


class _TransactionOptions(NamedTuple):
    transactional_id: str
    duration_ms: int
    timeout_ms: int


def _transactions(
    given: GivenOptions, properties: dict[str, str], options: ProduceOptions
) -> _TransactionOptions | None:
    """Either option, or the property transactional.id, turns transactions on. Raises ScriptFailure."""
    name, duration_ms = given.text("transactional-id"), given.number("transaction-duration-ms")
    name = properties.get("transactional.id") if name is None else name
    if name is None and duration_ms is None:
        if "transaction.timeout.ms" in properties:
            given.warnings.append("transaction.timeout.ms has no effect without a transactional id")
        return None
    if duration_ms is not None and duration_ms <= 0:
        raise ScriptFailure("--transaction-duration-ms should be greater than zero")
    if options.acks != -1 or properties.get("enable.idempotence", "true").lower() != "true":
        raise ScriptFailure("Cannot set a transactional.id without acks=all and idempotence.", _CONFIG_EXCEPTION)
    timeout = properties.get("transaction.timeout.ms", "60000")
    if not timeout.isdecimal():
        message = f"Invalid value {timeout} for configuration transaction.timeout.ms: Not a number of type INT"
        raise ScriptFailure(message, _CONFIG_EXCEPTION)
    name = f"performance-producer-{uuid.uuid4()}" if name is None else name
    return _TransactionOptions(name, duration_ms or 3000, int(timeout))


def _measure(
    session: Session, given: GivenOptions, load: Load, options: ProduceOptions, wanted: _TransactionOptions | None
) -> PerfResult:
    from logctl.admin.records.perf import TransactionCycle, produce_load
    from logctl.cli.shell.confirm import check_allowed
    from logctl.client.producing.producer import Producer
    from logctl.client.producing.transactions import TransactionalProducer

    topic, show = given.text("topic") or "", _Progress(given.number("reporting-interval") or 5000).show
    check_allowed(session, "record.perf", f"write records to topic {topic}", topic=topic)

    def plain(done: Any) -> Producer:
        producer = Producer(session.cluster, topic, options, now_ms, done)
        producer.open(session.deadline)
        return producer

    if wanted is None:
        return produce_load(plain, load, time.perf_counter, lambda: False, show)
    producer = TransactionalProducer(session.cluster, wanted.transactional_id, options, now_ms, wanted.timeout_ms)
    producer.init(session.deadline)
    with producer.aborting():
        return produce_load(
            lambda done: producer.topic(topic, session.deadline, on_done=done),
            load,
            time.perf_counter,
            lambda: False,
            show,
            TransactionCycle(producer, wanted.duration_ms / 1000),
        )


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


def _options(given: GivenOptions) -> ProduceOptions:
    """Raises ScriptFailure."""
    from logctl.client.producing.producer import BATCH_BYTES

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
