"""logctl record perf: how fast a cluster takes and gives records.

What the command works with is imported when it runs: its help and its usage errors cost nothing but Typer.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from enum import Enum
from typing import TYPE_CHECKING, Annotated, Any, NamedTuple, TypedDict

import typer

from logctl.admin.listings.columns import DETAIL, NEEDED, USEFUL, Column, count, duration, plain, rate, size
from logctl.admin.listings.listing import Listing, View
from logctl.admin.listings.units import count_text, rate_count_text, rate_text
from logctl.cli.record.options import Acks, AcksChoice, Compression, CompressionChoice, Idempotent
from logctl.cli.shell import output
from logctl.cli.shell.command import reading
from logctl.cli.shell.exits import Exit
from logctl.cli.shell.options import Yes
from logctl.common.advice import Command
from logctl.common.durations import parse_duration_s
from logctl.common.errors import UsageError
from logctl.common.unused_options import warn_of_unused

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.records.perf import Load, PerfResult
    from logctl.cli.record.input import Interrupts
    from logctl.client.producing.producer import ProduceOptions, Producer

_SIZE_BYTES = 100
_BATCH_BYTES = 131_072
DEFAULT_RECORDS = 100_000

RecordCount = Annotated[
    int | None,
    typer.Option(
        "-n",
        "--num-records",
        "--messages",
        help="Number of records to produce or consume. Default: 100,000, or unlimited with --duration.",
    ),
]
ReplicationFactor = Annotated[
    int | None, typer.Option("--replication-factor", help="Replication factor of the temporary test topic.")
]


class Mode(str, Enum):  # noqa: UP042 - Typer shows the values of a str enum as the choices
    BOTH = "both"
    PRODUCE = "produce"
    CONSUME = "consume"


class MeasuredPhase(TypedDict):
    name: Annotated[str, "the phase of the performance test: produce or consume"]
    topic: str
    records: Annotated[int, "number of records acknowledged or consumed"]
    size_bytes: Annotated[int, "total size of the records' keys and values"]
    elapsed_ms: float
    records_per_s: float
    bytes_per_s: float
    latency_mean_ms: Annotated[float | None, "mean time from send to acknowledgement; null when consuming"]
    latency_p50_ms: float | None
    latency_p95_ms: float | None
    latency_p99_ms: float | None
    latency_max_ms: float | None
    first_record_ms: Annotated[float | None, "time until the first record was consumed; null when producing"]


class OfRun(TypedDict):
    cluster_id: str | None
    interrupted: bool


def _latency(title: str, field: str, *, wide: bool = False, spare: int = NEEDED) -> Column:
    """Milliseconds with a tenth: latencies are compared, so none changes its unit."""

    def cell(one: Mapping[str, Any]) -> str | None:
        return None if one[field] is None else f"{one[field]:.1f} ms"

    return Column(title, cell, number=True, wide=wide, value=lambda one: one[field], spare=spare, unit="ms")


PERF = Listing(
    "phases",
    MeasuredPhase,
    (
        plain("PHASE", "name"),
        count("RECORDS", "records"),
        duration("ELAPSED", "elapsed_ms"),
        Column("RECORDS/S", lambda one: f"{one['records_per_s']:,.0f}", True, value=lambda one: one["records_per_s"]),
        rate("RATE", "bytes_per_s"),
        _latency("MEAN", "latency_mean_ms", wide=True),
        _latency("P50", "latency_p50_ms", spare=USEFUL),
        _latency("P95", "latency_p95_ms"),
        _latency("P99", "latency_p99_ms"),
        _latency("MAX", "latency_max_ms", spare=USEFUL),
        _latency("FIRST", "first_record_ms", wide=True),
        plain("TOPIC", "topic", spare=DETAIL),
        size("SIZE", "size_bytes", wide=True),
    ),
    also=OfRun,
)


@reading(PERF, streams=True)
def perf_command(
    session: Session,
    mode: Annotated[
        Mode, typer.Argument(metavar="[both|produce|consume]", help="Measure producing, consuming or both.")
    ] = Mode.BOTH,
    topic: Annotated[
        str | None, typer.Option("--topic", help="Use this existing topic instead of a temporary topic.")
    ] = None,
    records: RecordCount = None,
    duration: Annotated[str | None, typer.Option("--duration", help="Stop measuring after this long: 10s, 1m.")] = None,
    size: Annotated[
        int, typer.Option("--size", "--record-size", help="Size of each record value in bytes.")
    ] = _SIZE_BYTES,
    rate: Annotated[
        float | None, typer.Option("--rate", "--throughput", help="Records to produce per second. Default: unlimited.")
    ] = None,
    acks: AcksChoice = Acks.ALL,
    compression: CompressionChoice = Compression.NONE,
    idempotent: Idempotent = True,
    batch_size: Annotated[
        int, typer.Option("--batch-size", help="Size in bytes at which a record batch is sent.")
    ] = _BATCH_BYTES,
    partitions: Annotated[
        int, typer.Option("--partitions", help="Number of partitions of the temporary test topic.")
    ] = 1,
    replication_factor: ReplicationFactor = None,
    keep: Annotated[bool, typer.Option("--keep", help="Keep the temporary topic after the measurement.")] = False,
    yes: Yes = False,
) -> View:
    """Measure produce and consume throughput, and acknowledgement latency.

    By default the command creates a temporary topic and deletes it afterwards. Producing to an existing topic needs
    confirmation. A single process sends the records, so the result is the limit of one client, not of the cluster.
    Replaces kafka-producer-perf-test and kafka-consumer-perf-test.

    \b
    Example:
      logctl record perf -n 200000 --size 1000
    """
    from logctl.admin.records.perf import Load
    from logctl.cli.record.input import Interrupts
    from logctl.client.producing.producer import ProduceOptions

    _check(mode, topic, (records, size, rate, batch_size, partitions))
    if topic:
        of_topic = {"--partitions": partitions != 1, "--replication-factor": replication_factor, "--keep": keep}
        warn_of_unused(output.warn, "with --topic", of_topic)
    if mode is Mode.CONSUME:
        of_producer = {
            "--size": size != _SIZE_BYTES, "--rate": rate, "--acks": acks is not Acks.ALL,
            "--compression": compression is not Compression.NONE, "--no-idempotent": not idempotent,
            "--batch-size": batch_size != _BATCH_BYTES,
        }  # fmt: skip
        warn_of_unused(output.warn, "in the mode consume", of_producer)
    duration_s = None if duration is None else parse_duration_s(duration)
    count = DEFAULT_RECORDS if records is None and duration_s is None else records
    load = Load(count, size, None if rate is None or rate < 0 else rate, duration_s)
    options = ProduceOptions(acks.number, compression.value, session.timeout_s, idempotent, batch_size)
    phases: list[MeasuredPhase] = []
    shape = partitions, replication_factor
    place = _existing(session, topic, mode, load, yes) if topic else _made(session, *shape, keep)
    with Interrupts() as interrupts, place as name:
        run = _Run(session, name, load, interrupts)
        if mode is not Mode.CONSUME:
            phases.append(run.produce(options))
        if mode is not Mode.PRODUCE and not interrupts.pending:
            phases.append(run.consume(phases[0]["records"] if phases else count))
        interrupted = interrupts.pending
    view = PERF.view(phases, cluster_id=session.cluster.cluster_id, interrupted=interrupted)
    return view._replace(code=Exit.INTERRUPTED if interrupted else Exit.DONE)


def _check(mode: Mode, topic: str | None, numbers: tuple[float | None, ...]) -> None:
    if mode is Mode.CONSUME and topic is None:
        raise UsageError(
            "`record perf consume` needs an existing topic",
            f"name a topic with --topic, or run {Command('record perf both')} to produce and then consume test records",
        )
    flags = ("-n", "--size", "--rate", "--batch-size", "--partitions")
    for flag, number in zip(flags, numbers, strict=True):
        if number is not None and number <= 0 and not (flag == "--rate" and number == -1):
            raise UsageError(f"{flag} {number:g}: must be more than 0")


# -- where to ----------------------------------------------------------------------------------------------------------


@contextmanager
def _existing(session: Session, topic: str, mode: Mode, load: Load, yes: bool) -> Iterator[str]:
    """A topic that there is, once it was confirmed that it may be written to."""
    if mode is not Mode.CONSUME:
        _confirm(session, topic, load, yes)
    yield topic


@contextmanager
def _made(session: Session, partitions: int, replication_factor: int | None, keep: bool) -> Iterator[str]:
    """A topic that is made here and deleted at the end."""
    from logctl.admin.rules.applicable import has_rules_topic, rules_files
    from logctl.admin.topics.changes import CreateTopic, DeleteTopics
    from logctl.cli.shell.change import change
    from logctl.cli.shell.change_flags import ChangeFlags

    name = f"logctl-perf-{os.urandom(4).hex()}"
    flags = ChangeFlags(yes=True, confirmed=name)
    if not keep and (has_rules_topic(session) or rules_files(session, session.cluster.cluster_id)):
        session = session.overriding("the temporary topic of `record perf`")
    settings = session.connection_settings._replace(skips_backups=True)  # generated records need no backup
    session = session._replace(connection_settings=settings)
    change(session, CreateTopic(name, partitions, replication_factor), flags)
    try:
        yield name
    finally:
        if keep:
            output.note(f"kept topic {name}: delete it with {Command(t'topic delete {name}')}")
        else:
            change(session.renewed(), DeleteTopics((name,)), flags)


def _confirm(session: Session, topic: str, load: Load, yes: bool) -> None:
    from logctl.admin.changes.operation import Plan, Risk, Step
    from logctl.admin.runner import ChangeRun
    from logctl.cli.shell.change_flags import ChangeFlags
    from logctl.cli.shell.confirm import confirm

    count = "records" if load.records is None else f"{count_text(load.records)} records"
    what = f"write {count} of {count_text(load.size_bytes)} bytes into topic {topic}"
    session.cluster.refresh(session.deadline)
    step = Step("record.perf", f"{what}, where its consumers will receive these test records", {}, Risk.DISRUPTIVE)
    plan = Plan(what, steps=(step,), cluster_id=session.cluster.cluster_id)
    confirm(ChangeRun(session, plan), ChangeFlags(yes))


# -- measuring ---------------------------------------------------------------------------------------------------------


class _Run(NamedTuple):
    """One run on one topic."""

    session: Session
    topic: str
    load: Load
    interrupts: Interrupts

    def produce(self, options: ProduceOptions) -> MeasuredPhase:
        from logctl.admin.records.perf import produce_load
        from logctl.client.producing.producer import Producer

        def make(done: Callable[[list[int]], None]) -> Producer:
            producer = Producer(self.session.cluster, self.topic, options, lambda: int(time.time() * 1000), done)
            producer.open(self.session.renewed().deadline)
            return producer

        progress = output.Progress()
        show_line = _teller(progress, "written")
        measured = produce_load(make, self.load, time.perf_counter, lambda: self.interrupts.pending, show_line)
        progress.clear()
        return _phase("produce", self.topic, measured)

    def consume(self, count: int | None) -> MeasuredPhase:
        from logctl.admin.records.perf import consume_load
        from logctl.client.consuming.consumer import ConsumeOptions, Consumer

        consumer = Consumer(
            self.session.cluster, [self.topic], ConsumeOptions(at_most=count, timeout_s=self.session.timeout_s)
        )
        consumer.open(self.session.renewed().deadline)
        progress = output.Progress()
        show_line = _teller(progress, "read")
        limit_s = self.load.duration_s
        measured = consume_load(consumer, limit_s, time.perf_counter, lambda: self.interrupts.pending, show_line)
        progress.clear()
        return _phase("consume", self.topic, measured)


def _teller(progress: output.Progress, verb: str) -> Callable[[PerfResult], None]:
    def show_line(measured: PerfResult) -> None:
        if progress.due():
            per_second = rate_count_text(measured.records / measured.elapsed_s, "records")
            said = f"{count_text(measured.records)} records {verb}, {per_second}"
            progress.show_line(f"{said}, {rate_text(measured.size_bytes / measured.elapsed_s)}")

    return show_line


def _phase(name: str, topic: str, measured: PerfResult) -> MeasuredPhase:
    latency: Any = measured.latency
    shares = {share: None if latency is None else latency.percentile(share) for share in (0.5, 0.95, 0.99)}
    return {
        "name": name,
        "topic": topic,
        "records": measured.records,
        "size_bytes": measured.size_bytes,
        "elapsed_ms": measured.elapsed_s * 1000,
        "records_per_s": measured.records / measured.elapsed_s,
        "bytes_per_s": measured.size_bytes / measured.elapsed_s,
        "latency_mean_ms": None if latency is None else latency.mean_ms,
        "latency_p50_ms": shares[0.5],
        "latency_p95_ms": shares[0.95],
        "latency_p99_ms": shares[0.99],
        "latency_max_ms": None if latency is None or not latency.count else latency.max_ms,
        "first_record_ms": measured.first_ms,
    }
