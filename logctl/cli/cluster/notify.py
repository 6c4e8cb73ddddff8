"""The options of `logctl cluster health` that send notifications."""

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
_Groups = Annotated[
    list[str] | None,
    typer.Option(
        "--notify-group",
        metavar="PATTERN",
        help="Send the problems of these groups and of the whole cluster, but not of other groups and topics. "
        "May be repeated.",
    ),
]
_Topics = Annotated[
    list[str] | None,
    typer.Option("--notify-topic", metavar="PATTERN", help="As --notify-group, for topics. The two options combine."),
]
_Remind = Annotated[
    str | None,
    typer.Option(
        "--remind", metavar="DURATION", help="With --notify, repeat the open problems at this interval, such as 4h."
    ),
]
_WATCH_ONLY: Final = ("notify_group", "notify_topic", "remind")


def _refuse_other_modes(given: Mapping[str, Any]) -> None:
    if given["without"]:
        raise UsageError("--notify cannot be combined with --without", "use --wait, and act on the exit code")
    if given["all_contexts"]:
        raise UsageError("--notify cannot be combined with --all-contexts", "run one watch for each context, with -C")


def _run(session: Session, read: Poll, given: Mapping[str, Any], layout: output.Layout) -> int:
    from logctl.admin.health.notifications.notifier import notifying, send_test_message
    from logctl.admin.health.notifications.scope import WatchScope
    from logctl.cli.shell.signals import termination_as_interrupt
    from logctl.cli.shell.watch import watch
    from logctl.common.durations import parse_duration_s
    from logctl.security.secret_sources import is_reference

    sources, checks, interval = given["notify"], given["checks"] or (), given["watch"]
    scope = WatchScope(given["notify_group"] or (), given["notify_topic"] or ())
    for name in _WATCH_ONLY:
        if given[name] and (not sources or given["notify_test"]):
            raise UsageError(
                f"--{name.replace('_', '-')} needs --watch and --notify, without --notify-test",
                "for example, add: --watch 30s --notify env:CHAT_URL",
            )
    _refuse_other_modes(given)
    if not sources:
        raise UsageError("--notify-test needs --notify", "for example: --notify env:CHAT_URL --notify-test")
    if any("://" in check for check in checks):  # the error of an unknown check would quote the URL
        raise UsageError("each URL needs its own --notify", "for example: --notify env:CHAT_URL --notify env:MAIL_URL")
    if not given["notify_test"] and (not interval or given["wait"]):
        raise UsageError("--notify needs --watch, without --wait", "use --watch 30s, or --notify-test to try the URL")
    if scope.groups and checks:
        raise UsageError("named checks find no problems of groups", "leave out the checks, or --notify-group")
    if not all(map(is_reference, sources)):
        output.warn("other users of this machine can see a URL on the command line; use env:NAME or file:PATH")
    if given["notify_test"]:
        failures = send_test_message(session, sources)
        for failure in failures:
            output.fail(failure)
        return Exit.REFUSED if failures else Exit.DONE
    interval_s = parse_duration_s(interval)
    remind_s = None if given["remind"] is None else parse_duration_s(given["remind"])
    if remind_s is not None and remind_s < interval_s:
        raise UsageError("--remind is shorter than the interval of --watch", "give a longer time, such as --remind 4h")
    session = session._replace(watched=True)
    with termination_as_interrupt(), notifying(session, sources, checks, interval_s, scope, remind_s) as notifier:
        return watch(lambda: notifier.look(read), layout, interval)


NOTIFYING: Final = ReadMode(
    {
        "notify": (_Urls, None),
        "notify_test": (_Test, False),
        "notify_group": (_Groups, None),
        "notify_topic": (_Topics, None),
        "remind": (_Remind, None),
    },
    _run,
)
