"""The cluster that a script's options name, and changes in the way of scripts: without questions, but guarded and
journalled as all others."""

from __future__ import annotations

import os
import sys
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.contexts.session import ClusterTarget, FrontEnd, Session, open_session
from logctl.admin.contexts.target import chosen_target
from logctl.cli.apache.failures import ScriptFailure
from logctl.cli.apache.options import GivenOptions
from logctl.client.deadline import Backoff
from logctl.common.advice import advising
from logctl.common.errors import Unreachable

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.runner import ChangeRun
    from logctl.client.admin.groups import GroupOverview

PATIENCE_S: Final = 60.0
"""default.api.timeout.ms of Apache's clients: so long they wait for a broker that is not up yet, and for an answer."""
_ONE_ATTEMPT_S: Final = 10.0


@contextmanager
def connected(
    given: GivenOptions, call: str = "listTopics", timeout_s: float = PATIENCE_S, own: Collection[str] = ()
) -> Iterator[Session]:
    """A session with a broker that answers. `call`: what Apache's client would have asked it, for the message when none
    does. `own`: properties that the script carries out itself (`client_properties`)."""
    target = ClusterTarget(
        given.text("bootstrap-server"),
        chosen_target().context,
        given.text("command-config"),
        [text for text in given.texts("command-property") if text.partition("=")[0] not in own],
    )
    with advising(target), open_session(target, timeout_s, FrontEnd(warn=warn)) as session:
        _wait_for_broker(session, call)
        yield session


def client_properties(given: GivenOptions) -> dict[str, str]:
    """The properties of --command-config, and over them those of --command-property."""
    from logctl.common.files.properties import read

    path = given.text("command-config")
    # A pipe can be read only once, and the connection needs it.
    found = {pair.name: pair.value for pair in read(path)} if path and os.path.isfile(path) else {}
    flags = (text.partition("=") for text in given.texts("command-property"))
    return found | {name: value.strip() for name, _, value in flags}


def class_properties(given: GivenOptions, role: str) -> list[str]:
    """The NAME=VALUE properties of a console script's 'reader' or 'formatter': its file's, then the options'."""
    from logctl.common.files.properties import read

    path = given.text(f"{role}-config")
    from_file = [] if path is None else [f"{pair.name}={pair.value}" for pair in read(path)]
    return [*from_file, *given.texts("property"), *given.texts(f"{role}-property")]


def warn(sentence: str) -> None:
    print(f"WARNING: {sentence}", file=sys.stderr)


def _wait_for_broker(session: Session, call: str) -> None:
    """Raises ScriptFailure when none has answered in time, and at once what another attempt cannot change."""
    backoff, is_reported = Backoff(), False
    while True:
        try:
            session.cluster.entrance(session.deadline.at_most(_ONE_ATTEMPT_S))
            session.deadline.renew()
            return
        except Unreachable as silent:
            if not is_reported:
                warn(f"{silent.message}; waiting up to {session.timeout_s:g} s in total for any broker to answer")
                is_reported = True
            if session.deadline.expired:
                raise ScriptFailure(
                    f"Timed out waiting for a node assignment. Call: {call}",
                    "org.apache.kafka.common.errors.TimeoutException",
                ) from silent
        backoff.pause(session.deadline)


def topic_exists(session: Session, name: str) -> bool:
    return any(topic.partitions for topic in session.cluster.refresh(session.deadline, [name]).topics)


def change(session: Session, name: str, arguments: Mapping[str, Any], *, dry: bool = False) -> ChangeRun:
    """Make a registered change ('topic create') with these arguments. Raises Declined where nothing may be changed."""
    from logctl.admin.changes.registry import find

    noun, _, verb = name.partition(" ")
    return carry_out(session, find(noun, verb).operation(arguments), f"logctl {name}", dry=dry)


def carry_out(session: Session, operation: Operation | Unresolved, command: str, *, dry: bool = False) -> ChangeRun:
    """Plan an operation and carry it out. `command`: the words for the journal. `dry`: only check it."""
    from logctl.admin.runner import Confirmation, Origin, check_rules, plan_change

    run = plan_change(session, operation, Origin(command))
    if dry:
        run.validate()
        check_rules(session, run.plan)
        show_consequences(run)
    elif run.plan.steps:
        run.allow_all()
        for _ in run.events(Confirmation(yes=True)):
            pass
    return run


def show_consequences(run: ChangeRun) -> None:
    """Print the consequences of a dry run to stderr; stdout stays that of Apache Kafka's script."""
    from logctl.admin.changes.preview import consequence_lines, lines_text

    run.estimate()
    print(lines_text(consequence_lines(run.plan.consequences)), end="", file=sys.stderr)


def consumer_groups(session: Session) -> list[GroupOverview]:
    """The groups of consumers, by name. Raises what keeps a broker from listing its groups."""
    from logctl.admin.groups.groups import GroupSelection, served_groups

    found = served_groups(session.cluster, GroupSelection(), session.deadline)
    for failure in found.failures.values():
        raise failure
    return [
        one for one in found.groups
        if one.kind.lower() in ("", "classic", "consumer") and one.protocol_type in ("", "consumer")
    ]  # fmt: skip


def partition_exists(session: Session, topic: str, number: int) -> bool:
    topics = session.cluster.refresh(session.deadline, [topic]).topics
    return any(partition.partition_index == number for listed in topics for partition in listed.partitions)
