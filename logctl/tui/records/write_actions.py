"""The actions of the record browser that write: a new record, an edited record, and a copy."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from logctl.admin.records.browse import BrowsedRecord, Record
from logctl.admin.records.drafts import JSON, SCHEMA, TEXT
from logctl.admin.records.json_layout import OPENING
from logctl.common.errors import Declined, UsageError
from logctl.tui.dialogs.ask_screen import AskScreen
from logctl.tui.records.editor_screen import EditorScreen
from logctl.tui.records.record_address import RecordAddress, parse_address
from logctl.tui.records.record_commands import copy_commands, printing_command, produce_command
from logctl.tui.records.record_draft import COMPACTED, DraftSource, RecordDraft, check_schema, new_source, source_of
from logctl.tui.records.record_writes import WriteRun

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.app import DashboardApp
    from logctl.tui.records.browsing import TopicBrowsing


def write_new(app: DashboardApp, browsing: TopicBrowsing) -> None:
    """The value is expected to be JSON if that of the last record is, and to have a schema if that has one."""
    is_json = bool(browsing.items) and browsing.items[-1]["value"].startswith(OPENING)
    last = browsing.schemas.described(browsing.items[-1]["record"].record).value if browsing.items else None
    has_schema = last is not None and browsing.schemas.is_loaded(last)
    source = new_source(browsing.topic, browsing.partition, SCHEMA if has_schema else JSON if is_json else TEXT)
    source = source.with_numbers(browsing.format.numbers)
    _edit(app, browsing, "a new record", source, source.draft)


def edit_and_resend(app: DashboardApp, browsing: TopicBrowsing, whole: BrowsedRecord) -> None:
    """Raises Declined for a record with masked data."""
    if whole.is_masked:
        raise Declined("a record changed by a masking rule cannot be edited", "press n to write a new record")
    source = source_of(browsing.topic, whole.partition, whole.record, browsing.decoder, browsing.schemas)
    source = source.with_numbers(browsing.format.numbers)
    _edit(app, browsing, f"an edited copy of {_address(browsing, whole)}", source, source.draft)


def _address(browsing: TopicBrowsing, browsed: BrowsedRecord) -> str:
    return f"{browsing.topic}:{browsed.partition}@{browsed.record.offset}"


def _edit(app: DashboardApp, browsing: TopicBrowsing, subject: str, source: DraftSource, draft: RecordDraft) -> None:
    def review(edited: RecordDraft | None) -> None:
        if edited is None:
            return
        target = edited.target()
        producing = app.shell_command(produce_command(target))

        def command_of(record: Record) -> str:
            return (printing := printing_command(record)) and f"{printing} | {producing}"

        def make(session: Session) -> WriteRun:
            record, notes = source.encoded(edited, browsing.schemas)
            check_schema(source, record, browsing.decoder)
            if notes:
                app.call_from_thread(show_command, command_of(record))
            notes += [f"the record value is {COMPACTED}"] if source.is_compacted(edited) else []
            written, shown_as = _when_written(app, browsing, target), browsing.format.decoded
            return WriteRun(session, record, target, subject, written, notes, shown_as, decoder=browsing.decoder)

        def show_command(command: str) -> None:
            job.command = command

        def edit_again() -> None:
            # A dialog's result goes to whatever opened the dialog, and the preview is closed by then.
            app.call_later(_edit, app, browsing, subject, source, edited)

        command = "" if source.to_encode(edited) else command_of(source.edited(edited))
        job = app.jobs.start("write a record", command, make, edit_again)

    app.push_screen(EditorScreen(f"Write {subject}", source, draft), review)


def _when_written(app: DashboardApp, browsing: TopicBrowsing, target: RecordAddress) -> Callable[[], None]:
    """Shows the end of the topic, where the record is now."""

    def show_end() -> None:
        is_shown = getattr(app.view, "browsing", None) is browsing and target.topic == browsing.topic
        if is_shown and not browsing.is_following:
            browsing.start()

    return partial(app.call_later, show_end)  # type: ignore[return-value]


def write_copy(app: DashboardApp, browsing: TopicBrowsing, source: BrowsedRecord) -> None:
    """Raises Declined for a record with masked data."""
    if source.is_masked:
        raise Declined("a record changed by a masking rule cannot be copied to a topic")
    subject = f"a copy of {_address(browsing, source)}"

    def start(target: RecordAddress) -> None:
        def make(session: Session) -> WriteRun:
            record = browsing.read_again(session, source).record
            written = _when_written(app, browsing, target)
            shown_as, decoder = browsing.format.decoded, browsing.decoder
            run = WriteRun(session, record, target, subject, written, (), shown_as, browsing.topic, decoder=decoder)
            if not browsing.masks:  # with masks, a pipeline could write *** as data
                app.call_from_thread(show_command, run.partitioner)
            return run

        def show_command(partitioner: str) -> None:
            job.command = app.shell_command(*copy_commands(browsing, source, target, partitioner))

        job = app.jobs.start("copy a record", "", make)

    def take(text: str, is_confirmed: bool) -> str:
        app.call_later(start, _copy_target(text))  # once this dialog is closed
        return ""

    lines = ["Enter TOPIC:PARTITION, or only TOPIC to let the record's key choose the partition."]
    app.push_screen(AskScreen(f"Write {subject} to", lines, take, _copy_target, browsing.topic))


def _copy_target(text: str) -> RecordAddress:
    target = parse_address(text)
    if target.offset is not None:
        raise UsageError(
            "an offset cannot be given for the target topic, because copied records are appended to its end",
            "give the target topic as TOPIC or TOPIC:PARTITION",
        )
    return target
