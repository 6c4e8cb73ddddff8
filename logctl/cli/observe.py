"""logctl dash observe: record a cluster without a screen, for `logctl dash --replay`."""

from __future__ import annotations

import signal
import time
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final

import typer

from logctl.cli.dash import Bootstrap, CommandConfig, Context
from logctl.cli.shell.command import traced_if
from logctl.cli.shell.exits import Exit
from logctl.cli.shell.options import Trace
from logctl.cli.shell.output import note
from logctl.cli.shell.prompts import ask_unseen
from logctl.common.durations import parse_duration_s
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.tui.recordings.observe import ClusterObserver

_REPORT_EVERY_S: Final = 60.0
_TURN_S: Final = 0.5


def register(app: typer.Typer) -> None:
    """Add `logctl dash observe`."""
    app.command("observe")(observe_command)


def observe_command(
    context: Context = None,
    bootstrap: Bootstrap = None,
    command_config: CommandConfig = None,
    record: Annotated[
        Path | None,
        typer.Option("--record", metavar="FILE", help="File to record the dashboard's data to; must not exist yet."),
    ] = None,
    every: Annotated[
        str,
        typer.Option(
            "--every", metavar="DURATION", help="Minimum interval at which the cluster's state is read and recorded."
        ),
    ] = "5s",
    length: Annotated[
        str | None,
        typer.Option("--for", metavar="DURATION", help="How long to record dashboard data. Default: until Ctrl-C."),
    ] = None,
    trace: Trace = False,
) -> int:
    """Record the dashboard's data about a cluster to a file, without opening the dashboard.

    `logctl dash --replay FILE` shows the recording. The file holds names, offsets, settings and health findings, but no
    records or secrets, and only its owner can read it.

    \b
    Example:
      logctl dash observe --record monday.rec --for 1h
    """
    if record is None:
        raise UsageError("no file was given to record the cluster's state to: add --record FILE")
    every_s = parse_duration_s(every)
    length_s = None if length is None else parse_duration_s(length)
    from logctl.admin.contexts.target import chosen_target, resolve_connection
    from logctl.tui.data.cluster import ShownCluster
    from logctl.tui.recordings.observe import ClusterObserver

    target = chosen_target(bootstrap, context, command_config)
    cluster = ShownCluster(target, resolve_connection(target, ask_unseen), read_only=True)
    before = signal.signal(signal.SIGTERM, signal.default_int_handler)
    with traced_if(trace):
        observer = ClusterObserver(cluster, record, every_s)
        try:
            _wait(observer, length_s)
        except KeyboardInterrupt:
            pass  # the usual end
        finally:
            observer.close()
            signal.signal(signal.SIGTERM, before)
    note(observer.recorder.summary)
    if (error := observer.recorder.failure or observer.error) is not None:
        raise error
    return Exit.DONE


def _wait(observer: ClusterObserver, length_s: float | None) -> None:
    """Wait until the time is over and the first health check has ended, or until nothing more can be written. Prints
    the progress."""
    began_s = time.monotonic()
    next_s = None
    while observer.recorder.failure is None:
        now_s = time.monotonic()
        if observer.answered.is_set():
            if next_s is None or now_s >= next_s:
                note(observer.progress())
                next_s = now_s + _REPORT_EVERY_S
            if length_s is not None and now_s - began_s >= length_s:
                return
        observer.choose_items()
        time.sleep(_TURN_S)
