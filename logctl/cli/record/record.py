"""logctl record: produce, consume, copy, offsets, verify, perf."""

from __future__ import annotations

import typer

from logctl.cli.record.consume import consume_command
from logctl.cli.record.perf import perf_command
from logctl.cli.record.produce import produce_command
from logctl.cli.record.verify import verify_command
from logctl.cli.shell.registered import add_changes, add_reads


def register(app: typer.Typer) -> None:
    """Add `logctl record`."""
    record = typer.Typer(no_args_is_help=True, help="Produce, consume, copy and verify records.")
    record.command("produce")(produce_command)
    record.command("consume")(consume_command)
    add_changes(record, "record")
    add_reads(record, "record")
    record.command("verify")(verify_command)
    record.command("perf")(perf_command)
    app.add_typer(record, name="record")
