"""List what has changed in a cluster, by any tool."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

from logctl.admin.catalogue.history_arguments import Until
from logctl.admin.catalogue.read_registry import Repeat, SessionFact, read
from logctl.admin.changes.arguments import Argument
from logctl.admin.listings.listing import View
from logctl.admin.past_changes.listing import CHANGES, ListedChange, line_text, span_text
from logctl.common.errors import UsageError
from logctl.common.system.posix_only import NO_CLUSTER_HINT

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

_REPORTED: Final = 50


class RecentChanges(TypedDict):
    summary: Annotated[str, "the number of changes in the last 7 days, as a sentence"]
    notes: Annotated[list[str], "the source of the changes, and what it could not show"]
    entries: Annotated[list[ListedChange], "each change, as `logctl cluster changes` lists it"]
    lines: Annotated[list[str], "the newest 50 lines for a report, with times and authors; a bulk change is one line"]


def _recent_changes(session: Session) -> RecentChanges:
    from logctl.admin.past_changes.folding import folded

    view = changes.poller({"since": "7d"})(session)
    entries: list[Any] = list(view.items)
    lines = [f"{span_text(line['at_ms'], line['after_ms'])} {line_text(line)}" for line in folded(entries)]
    if (earlier := len(lines) - _REPORTED) > 0:
        lines[:earlier] = [f"{earlier:,} earlier lines are left out"]
    return {"summary": view.observed[0], "notes": view.observed[1], "entries": entries, "lines": lines}


@read(
    CHANGES,
    example="--since 12h\n--since 7d --topic orders\n--kind acl --principal User:ann",
    watch=Repeat(),
    fact=SessionFact("recent_changes", RecentChanges, _recent_changes),
)
def changes(
    session: Session,
    *,
    since: Annotated[
        str | None,
        Argument("Begin this long ago, such as 12h, or at a time. Default: 24h, or all of a folder.", "TIME"),
    ] = None,
    until: Until = None,
    topics: Annotated[
        tuple[str, ...], Argument("Only changes of this topic or pattern, and of ACLs for it.", "TOPIC", "--topic")
    ] = (),
    principals: Annotated[
        tuple[str, ...],
        Argument("Only the ACLs, quotas, passwords and tokens of this user or pattern.", "PATTERN", "--principal"),
    ] = (),
    kinds: Annotated[
        tuple[str, ...],
        Argument(
            "Only this kind: topic, broker, acl, quota, user, token, group, client-metrics, feature.", "KIND", "--kind"
        ),
    ] = (),
    folder: Annotated[
        str | None, Argument("Read this copy of a node's folder __cluster_metadata-0, and no cluster.", "DIR")
    ] = None,
    controller_config: Annotated[
        str | None, Argument("Client properties for the controller listener, if its login differs.", "FILE")
    ] = None,
) -> View:
    """Show what has changed, by any tool, with old and new values, and the brokers that left and returned.

    The best source is the cluster's metadata log. Where the user cannot read that log, the cluster is compared with the
    states that earlier runs have stored on this machine. The answer names its source, and how far back that reaches.

    Details:
    Authors come from the audit journal, which has only the changes made with logctl. Secrets are never shown or stored.
    Committed offsets, deleted records, ordinary leader elections and edits of a node's files are not listed. Times are
    in UTC.
    """
    from logctl.admin.journal.cluster_plans import readable_plans
    from logctl.admin.listings.period import period_bounds_ms
    from logctl.admin.past_changes.answer import changes_view
    from logctl.admin.past_changes.selection import ChangeFilter
    from logctl.admin.past_changes.sources import read_cluster, read_folder
    from logctl.client.deadline import now_ms

    if folder is not None and controller_config is not None:
        raise UsageError("--folder reads no controller", "leave out --folder or --controller-config")
    if folder is None and not (session.connection_settings.addresses or session.connection_settings.uses_inventory):
        raise UsageError("no cluster was named, and no local node is running", NO_CLUSTER_HINT)
    present_ms = now_ms()
    since_ms, until_ms = period_bounds_ms(since, until, present_ms)
    default_ms = 0 if folder is not None else (until_ms or present_ms) - 86_400_000
    wanted = ChangeFilter(default_ms if since_ms is None else since_ms, until_ms, topics, principals, kinds)
    wanted.check(present_ms)
    with session.front_end.progress() as show:

        def on_progress(share: float) -> None:
            show(f"reading the metadata log: {share:.0%}")

        if folder is not None:
            return changes_view(read_folder(folder, on_progress), wanted, (), None)
        reading = read_cluster(session, session.deadline, controller_config=controller_config, on_progress=on_progress)
    return changes_view(reading, wanted, readable_plans(session.cluster), session.cluster.cluster_id)
