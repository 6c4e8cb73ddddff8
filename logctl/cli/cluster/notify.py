"""The options --notify and --notify-test of `logctl cluster health`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from logctl.cli.shell import output
from logctl.cli.shell.command import ReadMode
from logctl.cli.shell.exits import Exit
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.catalogue.read_registry import Poll
    from logctl.admin.contexts.session import Session

_Urls = Annotated[
    list[str] | None,
    typer.Option(
        "--notify",
        metavar="URL",
        help="With --watch, send a message when a problem begins, worsens or ends. Give an Apprise URL for chat, mail, "
        "a pager or a webhook, best as env:NAME or file:PATH. May be repeated.",
    ),
]
_Test = Annotated[bool, typer.Option("--notify-test", help="Send a test message to each URL of --notify, and exit.")]


def _run(session: Session, read: Poll, given: Mapping[str, Any], layout: output.Layout) -> int:
    from logctl.admin.health.notifications.notifier import notifying, send_test_message
    from logctl.cli.shell.signals import termination_as_interrupt
    from logctl.cli.shell.watch import watch
    from logctl.common.durations import parse_duration_s
    from logctl.security.secret_sources import is_reference

    sources, checks, interval = given["notify"], given["checks"] or (), given["watch"]
    if not sources:
        raise UsageError("--notify-test needs --notify", "for example: --notify env:CHAT_URL --notify-test")
    if any("://" in check for check in checks):  # the error of an unknown check would quote the URL
        raise UsageError("each URL needs its own --notify", "for example: --notify env:CHAT_URL --notify env:MAIL_URL")
    if not given["notify_test"] and (not interval or given["wait"]):
        raise UsageError("--notify needs --watch, without --wait", "use --watch 30s, or --notify-test to try the URL")
    if not all(map(is_reference, sources)):
        output.warn("other users of this machine can see a URL on the command line; use env:NAME or file:PATH")
    if given["notify_test"]:
        failures = send_test_message(session, sources)
        for failure in failures:
            output.fail(failure)
        return Exit.REFUSED if failures else Exit.DONE
    session = session._replace(watched=True)
    with termination_as_interrupt(), notifying(session, sources, checks, parse_duration_s(interval)) as notifier:
        return watch(lambda: notifier.look(read), layout, interval)


NOTIFYING: Final = ReadMode({"notify": (_Urls, None), "notify_test": (_Test, False)}, _run)
