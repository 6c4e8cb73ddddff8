"""List, resume or undo cluster changes, and share their journal with a team."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Unresolved


@change(actions="sharing.start rules.set config.change", risk=Risk.DESTRUCTIVE, example={"retention": "365d"})
def share(
    *,
    retention: Annotated[
        str | None, Argument("How long finished changes are kept, or 'forever'. At first: 90d.", "DURATION")
    ] = None,
    rules: Annotated[
        str | None, Argument("Publish this rules file in place of the cluster's present rules.", "FILE")
    ] = None,
) -> Unresolved:
    """Make the cluster keep the journal, so that every operator can list, resume and undo everyone's changes.

    Clients find the journal's topics by themselves. Repeat the command to change the retention or the rules.

    Details:
    The topics are _logctl_journal, _logctl_state and, for rules, _logctl_rules. Their readers see the names of
    resources, users and hosts, and settings, ACLs and quotas, but no secrets or records. `logctl acl preset team`
    grants the rights. Changes from before this command stay on their machines.
    """
    from logctl.admin.team.sharing import ShareJournal, parse_retention_ms

    return ShareJournal(None if retention is None else parse_retention_ms(retention), rules)


@change(actions="sharing.stop rules.set", risk=Risk.DESTRUCTIVE, example={"rules_only": True})
def unshare(
    *, rules_only: Annotated[bool, Argument("Remove only the cluster's rules, and keep sharing the journal.")] = False
) -> Unresolved:
    """Delete the cluster's shared journal, with its rules, mutes and allowed delays.

    Each machine keeps the journal of its own changes. While the cluster has rules, deleting the journal needs
    --override-rules.
    """
    from logctl.admin.team.sharing import UnshareJournal

    return UnshareJournal(rules_only)


@change(actions="work.close", risk=Risk.DISRUPTIVE, example={"work_id": "1nket085cv"})
def close(
    work_id: Annotated[str, Argument("Id of the change or playbook run, from `logctl cluster health`.", "ID")],
) -> Unresolved:
    """Give up an abandoned change or playbook run of a shared journal, so that health no longer reports it.

    Completed steps stay in effect, and so do throttles and temporary settings. Use this command for work that can be
    neither resumed nor undone, or that is no longer wanted. The history keeps the entries.
    """
    from logctl.admin.team.closing import CloseWork

    return CloseWork(work_id)
