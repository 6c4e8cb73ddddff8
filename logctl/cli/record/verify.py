"""logctl record verify: is what lies in topics sound, and was what was sent stored once?

What the command works with is imported when it runs: its help and its usage errors cost nothing but Typer.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Annotated, TypedDict

import typer

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, plain, size
from logctl.admin.listings.listing import Listing, View
from logctl.admin.listings.units import count_text, rate_count_text
from logctl.cli.record.options import Partitions, Start, Stop, topics_and_partitions, topics_of
from logctl.cli.shell import output
from logctl.cli.shell.command import reading
from logctl.cli.shell.exits import Exit
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.records.sent import SentResult
    from logctl.admin.records.verify import PartitionCheck
    from logctl.client.consuming.batch_reader import BatchReader
    from logctl.client.consuming.consumer import ConsumeOptions
    from logctl.client.positions import TopicPartition


class FoundFinding(TypedDict):
    offset: int
    problem: Annotated[str, "kind of finding, such as checksum (CRC mismatch) or gap (missing offsets)"]
    wrong: Annotated[bool, "true if the finding is an error in the partition's data, false if it is only a note"]
    message: str


class VerifiedPartition(TypedDict):
    name: Annotated[str, "the topic name and partition number, such as orders-0"]
    topic: str
    partition: int
    start: Annotated[int, "the first offset that was read"]
    end: Annotated[int, "the last offset that was read from the partition, plus one"]
    batches: int
    records: Annotated[int, "number of records, excluding control records"]
    size_bytes: int
    compression: Annotated[dict[str, int], "number of record batches per compression codec"]
    producers: Annotated[int, "number of idempotent and transactional producers in the offset range read"]
    committed: Annotated[int, "number of transactions whose commit marker was read"]
    aborted: Annotated[int, "number of transactions whose abort marker was read"]
    open: Annotated[int, "number of transactions without a commit or abort marker in the range read"]
    missing: Annotated[
        int,
        "number of offsets in the range read that have neither a record nor a transaction marker; an error unless the "
        "topic is compacted",
    ]
    out_of_order: Annotated[int, "number of records with an earlier timestamp than a preceding record; not an error"]
    wrong: Annotated[int, "number of errors found in the partition's data"]
    findings: Annotated[list[FoundFinding], "the first 100 errors and notes from verifying the partition"]


class SentValues(TypedDict):
    sent: Annotated[int, "number of expected record values in the --sent file, one per line"]
    stored: Annotated[int, "number of record values listed in the --sent file that are neither lost nor duplicated"]
    lost: int
    duplicated: int
    reordered: Annotated[
        int,
        "number of records stored out of order within their partition, compared with the file given with --sent, "
        "which lists the record values in the order they were produced",
    ]
    strangers: Annotated[int, "number of records whose value is not listed in the file given with --sent"]
    lost_lines: Annotated[list[int], "line numbers in the --sent file of the first ten lost values"]
    duplicated_lines: Annotated[
        list[int], "line numbers in the --sent file of the first ten values that the topic holds too often"
    ]


class VerifyDocument(TypedDict):
    cluster_id: str | None
    sent: Annotated[
        SentValues | None,
        "how many record values of the --sent file are stored, lost, duplicated or reordered; null without --sent",
    ]


def _finding(one: FoundFinding) -> str:
    return f"offset {one['offset']}: {one['problem']}: {one['message']}"


VERIFIED = Listing(
    "partitions",
    VerifiedPartition,
    (
        plain("TOPIC", "topic"),
        plain("PARTITION", "partition", number=True),
        plain("START", "start", number=True, spare=USEFUL),
        plain("END", "end", number=True),
        plain("BATCHES", "batches", number=True, spare=DETAIL),
        plain("RECORDS", "records", number=True),
        size("SIZE", "size_bytes", spare=USEFUL),
        plain("PRODUCERS", "producers", number=True, wide=True),
        plain("COMMITTED", "committed", number=True, wide=True),
        plain("ABORTED", "aborted", number=True, wide=True),
        plain("OPEN", "open", number=True, wide=True),
        plain("MISSING", "missing", number=True),
        plain("OUT-OF-ORDER", "out_of_order", number=True, wide=True),
        plain("WRONG", "wrong", number=True),
        plain("COMPRESSION", "compression", wide=True),
        Column("FINDINGS", lambda one: "; ".join(map(_finding, one["findings"])) or None, wide=True, prose=True),
    ),
    also=VerifyDocument,
)


@reading(VERIFIED, streams=True)
def verify_command(
    session: Session,
    topics: Annotated[
        list[str] | None, typer.Argument(metavar="TOPIC...", help="The topics to verify, or partitions: orders:0,1.")
    ] = None,
    named: Annotated[str | None, typer.Option("--topic", hidden=True)] = None,
    partitions: Partitions = None,
    start: Start = "beginning",
    stop: Stop = None,
    sent: Annotated[
        str | None,
        typer.Option(
            "--sent", metavar="FILE", help="Also check that each line of this file is stored as a record value."
        ),
    ] = None,
) -> View:
    """Read topics and check their checksums, offsets, sequence numbers, transactions and compression.

    Only leader replicas are read. Findings are printed to stderr with their offsets, and included in -o json. Exits
    with 1 if an error is found. With --sent, lost, duplicated and reordered values are counted. Replaces the checks of
    kafka-verifiable-consumer.

    \b
    Example:
      logctl record verify orders --from -100000
    """
    from logctl.client.consuming.batch_reader import BatchReader
    from logctl.client.consuming.consumer import ConsumeOptions
    from logctl.client.positions import END, parse_position

    names, partitions = topics_and_partitions(topics_of(topics, named), partitions)
    chosen = tuple(dict.fromkeys(partitions)) if partitions else None
    until = END if stop is None else parse_position(stop)
    options = ConsumeOptions(parse_position(start), until, chosen, timeout_s=session.timeout_s)
    lines = None if sent is None else _check_file(sent)
    reader = BatchReader(session.cluster, names, options._replace(rewinds=True))
    reader.open(session.deadline)
    starts = reader.starts()
    checks = _verify(session, reader)
    result = None if lines is None else _compare(session, topics_of(topics, named), options, lines)
    _tell(checks, result)
    items = [_item(place, check, starts[place][0]) for place, check in checks.items()]
    wrong = any(item["wrong"] for item in items) or (result is not None and result.wrong)
    sent_values = None if result is None else result._asdict()
    view = VERIFIED.view(items, cluster_id=session.cluster.cluster_id, sent=sent_values)
    return view._replace(code=Exit.REFUSED if wrong else Exit.DONE)


def _verify(session: Session, reader: BatchReader) -> dict[TopicPartition, PartitionCheck]:
    """Read everything, and keep an account of each partition."""
    from logctl.admin.records.verify import PartitionCheck
    from logctl.client.consuming.batch_reader import Batches
    from logctl.client.consuming.span_reader import PartitionUnreadable, PositionMoved

    places = reader.starts()
    compacted = _compacted(session, sorted({topic for topic, _ in places}))
    checks = {
        place: PartitionCheck(start, compacted=compacted[place[0]], stop=stop)
        for place, (start, stop) in places.items()
    }
    progress, expected, read = output.Progress(), reader.ahead, 0
    for event in reader.batches():
        if isinstance(event, Batches):
            for batch in event.batches:
                checks[event.place].feed(batch)
        elif isinstance(event, PositionMoved):
            checks[event.place].moved(event.offset, event.sentence)
        elif isinstance(event, PartitionUnreadable):
            checks[event.place].given_up(event.offset, event.error.message)
        if progress.due():
            read = sum(check.records for check in checks.values())
            rate = rate_count_text(read / progress.elapsed_s, "records")
            progress.show_line(f"{count_text(read)} of about {count_text(expected)} records read, {rate}")
    progress.clear()
    return checks


def _compacted(session: Session, topics: list[str]) -> dict[str, bool]:
    """May compaction have taken records from a topic? Where that is kept from us, gaps are taken for compaction's."""
    from logctl.client.admin.configs import Entity, describe_settings

    found: dict[str, bool] = {}
    for topic in topics:
        try:
            settings = describe_settings(session.cluster, Entity("topic", topic), session.deadline, ["cleanup.policy"])
            found[topic] = any("compact" in (one.value or "") for one in settings)
        except LogctlError as error:
            found[topic] = True
            output.warn(f"{error.message}; offset gaps in topic {topic} are assumed to come from compaction")
    return found


# -- what was sent ---------------------------------------------------------------------------------------------------


def _check_file(name: str) -> str:
    from logctl.cli.record.input import check

    check([name])
    return name


def _compare(session: Session, topics: list[str], options: ConsumeOptions, name: str) -> SentResult:
    """The values of a file beside the committed records of the topics."""
    from logctl.admin.records.sent import SentCheck
    from logctl.client.consuming.consumer import Consumer, Delivered

    comparison = SentCheck()
    for number, line in enumerate(_lines(name), 1):
        comparison.sent(line, number)
    consumer = Consumer(session.cluster, topics, options._replace(committed=True))
    consumer.open(session.renewed().deadline)
    for event in consumer.read():
        if isinstance(event, Delivered):
            for record in event.records:
                comparison.stored((event.topic, event.partition), record.value)
    return comparison.result()


def _lines(name: str) -> Iterator[bytes]:
    from logctl.cli.record import input as intake
    from logctl.common.files.lines import without_mark

    with intake.Interrupts() as interrupts, intake.opened(name) as descriptor, intake.naming(name):
        for lines in intake.lines(without_mark(intake.pieces(descriptor, interrupts))):
            yield from lines or ()
        if interrupts.pending:
            raise KeyboardInterrupt


# -- messages ----------------------------------------------------------------------------------------------------------


def _tell(checks: Mapping[TopicPartition, PartitionCheck], result: SentResult | None) -> None:
    for (topic, number), check in checks.items():
        for finding in check.findings:
            said = f"{topic}:{number}, offset {finding.offset}: {finding.problem}: {finding.sentence}"
            output.note(said if finding.wrong else f"note: {said}")
        more = sum(check.problems.values()) - len(check.findings)
        if more:
            output.note(f"{topic}:{number}: further verification findings, not shown: {count_text(more)}")
    if result is None:
        return
    counts: tuple[tuple[int, str, list[int]], ...] = (
        (result.lost, "lost", result.lost_lines),
        (result.duplicated, "duplicated", result.duplicated_lines),
        (result.reordered, "out of order", []),
        (result.strangers, f"other stored record{'' if result.strangers == 1 else 's'} not in the --sent file", []),
    )
    share = f"{count_text(result.stored)} of {count_text(result.sent)}"
    parts = [f"{share} values in the --sent file are stored in the topic as sent"]
    for count, what, lines in counts:
        noun = "line" if count == 1 else "lines"
        where = f" ({noun} {', '.join(map(str, lines))}{', ...' if count > len(lines) else ''})" if lines else ""
        parts += [f"{count_text(count)} {what}{where}"] if count else []
    output.note("; ".join(parts))


def _item(place: TopicPartition, check: PartitionCheck, start: int) -> VerifiedPartition:
    return {
        "name": f"{place[0]}-{place[1]}",
        "topic": place[0],
        "partition": place[1],
        "start": start,
        "end": check.end,
        "batches": check.batches,
        "records": check.records,
        "size_bytes": check.size_bytes,
        "compression": dict(sorted(check.codecs.items())),
        "producers": check.producers,
        "committed": check.committed,
        "aborted": check.aborted,
        "open": check.open_transactions,
        "missing": check.missing,
        "out_of_order": check.out_of_order,
        "wrong": check.wrong,
        "findings": [
            {"offset": one.offset, "problem": one.problem, "wrong": one.wrong, "message": one.sentence}
            for one in check.findings
        ],
    }
