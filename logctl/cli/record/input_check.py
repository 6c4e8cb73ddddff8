"""Reads the input of `record produce` without writing it: the check of regular files, and --dry-run."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import islice
from operator import itemgetter
from typing import Any, Final

from logctl.admin.contexts.session import Session
from logctl.admin.listings.columns import Column
from logctl.admin.listings.units import iso_time
from logctl.admin.listings.wording import counted
from logctl.admin.record_io.decision import report
from logctl.admin.record_io.loads import load_work, wanted_findings
from logctl.admin.records.loading.checks import LoadChecks
from logctl.admin.records.loading.key_routing import KeyOptions
from logctl.admin.records.text import LineRun, Parsed, Records
from logctl.admin.runner import check_dry_run
from logctl.cli.record import input as intake
from logctl.cli.record.source import InputStopped, Reading, Source
from logctl.cli.shell import output
from logctl.cli.shell.exits import Exit
from logctl.common.errors import UsageError
from logctl.wire.records import NewRecord

_SHOWN_RECORDS: Final = 10
_SHOWN_BYTES: Final = 500
_TITLES: Final = ("LINE", "PARTITION", "TIMESTAMP", "KEY", "VALUE", "HEADERS")


def check_files(source: Source, see: Callable[[Records], None]) -> bool:
    """Read what can be read twice to its end, and return whether that is the whole input. Raises the error of the
    first faulty line, and KeyboardInterrupt."""
    files = tuple(filter(intake.is_regular, source.files))
    if files or source.only_line is not None:
        _check(source._replace(files=files), see)
    return files == source.files


def show_dry_run(session: Session, source: Source, checks: LoadChecks, keys: KeyOptions, *, create: bool) -> int:
    """Print the first records before their schemas and formats apply, and check all records. Raises as `check_files`,
    and Declined if the load would be refused."""
    topic = checks.target.topic
    if (encode := source.encode) is not None:

        def check_encoding(parsed: Parsed, line: int) -> Parsed:
            checks.see([(encode(parsed, line), line)])
            return parsed

        source = source._replace(encode=check_encoding)
    rows: list[dict[str, Any]] = []
    count = 0

    def take(records: Records) -> None:
        nonlocal count
        if encode is None:
            checks.see(records)
        if count < _SHOWN_RECORDS:
            rows.extend(_row(*one, keys) for one in islice(_each(records), _SHOWN_RECORDS - count))
            if len(rows) == _SHOWN_RECORDS:
                _show(rows)
        count += len(records.records.values if isinstance(records, LineRun) else records)

    _check(source, take)
    if 0 < count < _SHOWN_RECORDS:
        _show(rows)
    work = load_work(topic, wanted_findings(checks, create=create, is_whole=True))
    check_dry_run(session.renewed(), work.plan(session), ())
    report(session, work.consequences)
    shown = f", of which the first {len(rows)} are shown" if count > len(rows) else ""
    output.note(f"dry run: the input has {counted(count, 'record')} for topic {topic}{shown}; nothing was written")
    return Exit.DONE


def _show(rows: list[dict[str, Any]]) -> None:
    titles = [title for title in _TITLES if any(row[title] is not None for row in rows)]
    output.write(output.as_table([Column(title, itemgetter(title)) for title in titles], rows))
    output.flush()


def _check(source: Source, take: Callable[[Records], None]) -> None:
    progress, meter = output.Progress(), intake.Meter(source.files)

    def take_with_progress(records: Records) -> None:
        take(records)
        if progress.due() and meter.share is not None:
            progress.show_line(f"checking the input: {meter.share:.0%} read")

    with intake.Interrupts() as interrupts:
        try:
            source.read(Reading(interrupts, meter, take_with_progress, rewinds=True))
        except InputStopped as stopped:
            raise stopped.cause from None
        except UsageError as error:
            error.hint = "; ".join(filter(None, (error.hint, "nothing was written")))
            raise
        finally:
            progress.clear()
    if interrupts.pending:
        raise KeyboardInterrupt


def _each(records: Records) -> Iterator[tuple[Parsed, int]]:
    if not isinstance(records, LineRun):
        yield from records
        return
    run = records.records
    for line, (key, value) in enumerate(zip(run.keys, run.values, strict=True), records.first_line):
        yield Parsed(NewRecord(key, value, run.headers, run.timestamp)), line


def _row(parsed: Parsed, line: int, keys: KeyOptions) -> dict[str, Any]:
    key, value, headers, timestamp = parsed.record
    carried = None if keys.as_new else parsed.partition
    cells = (
        line,
        carried if keys.partition is None else keys.partition,
        None if timestamp < 0 or keys.as_new else iso_time(timestamp),
        _shown(key),
        _shown(value),
        ",".join(f"{name}={_shown(data)}" for name, data in headers) or None,
    )
    return dict(zip(_TITLES, cells, strict=True))


def _shown(data: bytes | None) -> str:
    if data is None:
        return "null"
    return data[:_SHOWN_BYTES].decode(errors="backslashreplace") + ("..." if len(data) > _SHOWN_BYTES else "")
