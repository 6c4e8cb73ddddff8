"""kafka-leader-election."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.cli.apache.failures import ScriptFailure
from logctl.cli.apache.options import GivenOptions
from logctl.cli.apache.session import carry_out, connected, partition_exists

PURPOSE = (
    "This tool attempts to elect a new leader for a set of topic partitions. The type of elections supported are "
    "preferred replicas and unclean replicas."
)
OPTIONS = """
--all-topic-partitions        Elect leaders for every partition of the cluster.
--bootstrap-server <String>   A broker, as HOST:PORT. Required.
--command-config <String>     File of client properties.
--election-type <String>      Type of election: preferred, or unclean, which can lose records. Required.
--help                        Show this help.
--partition <Integer>         With --topic: the partition to elect a leader for.
--path-to-json-file <String>  JSON file of the partitions to elect leaders for.
--topic <String>              The topic to elect a leader in.
--version                     Show the version.
"""
_SCOPES: Final = ("topic", "all-topic-partitions", "path-to-json-file")
_REFUSED: Final = "org.apache.kafka.tools.AdminCommandFailedException"


def run(given: GivenOptions) -> int:
    kind = _check(given)
    with connected(given, "electLeaders") as session:
        from logctl.admin.partitions.elections import Elect, ElectionType

        places = _places(given)
        if "topic" in given:
            _refuse_unknown(session, kind, given.text("topic") or "", given.number("partition") or 0)
        made = carry_out(session, Elect(ElectionType[kind.upper()], places), "logctl partition elect")
        elected = [one.resource.name.replace(":", "-") for one in made.plan.changes]
        if elected:
            print(f"Successfully completed leader election ({kind.upper()}) for partitions {', '.join(elected)}")
        named = [f"{topic}-{number}" for topic, numbers in (places or {}).items() for number in numbers or ()]
        fine = [name for name in named if name not in elected]
        if fine:
            print(f"Valid replica already elected for partitions {', '.join(fine)}")
    return 0


def _check(given: GivenOptions) -> str:
    """The type of the election. Raises ScriptFailure."""
    missing = [name for name in ("election-type", "bootstrap-server") if name not in given]
    if missing:
        raise ScriptFailure(f"Missing required option(s): {', '.join(missing)}", _REFUSED)
    kind = (given.text("election-type") or "").lower()
    if kind not in ("preferred", "unclean"):
        raise ScriptFailure(f"Cannot parse argument '{given.text('election-type')}' of option election-type", _REFUSED)
    if len(given.one_of(_SCOPES)) != 1:
        raise ScriptFailure(f"One and only one of the following options is required: {', '.join(_SCOPES)}", _REFUSED)
    if "topic" in given and "partition" not in given:
        raise ScriptFailure("Missing required option(s): partition", _REFUSED)
    given.only_with(("partition",), "topic")
    return kind


def _refuse_unknown(session: Session, kind: str, topic: str, number: int) -> None:
    if partition_exists(session, topic, number):
        return
    print(
        f"Error completing leader election ({kind.upper()}) for partition: {topic}-{number}: "
        f"org.apache.kafka.common.errors.UnknownTopicOrPartitionException: No such topic as {topic}"
    )
    raise ScriptFailure("1 replica(s) could not be elected", _REFUSED)


def _places(given: GivenOptions) -> Mapping[str, tuple[int, ...] | None] | None:
    """The partitions by topic; None for those of the whole cluster."""
    if "all-topic-partitions" in given:
        return None
    if "topic" in given:
        return {given.text("topic") or "": (given.number("partition") or 0,)}
    from logctl.admin.partitions.elections import read_places
    from logctl.common.files.text import read_document_text

    path = given.text("path-to-json-file") or ""
    return read_places(read_document_text(path), path)
