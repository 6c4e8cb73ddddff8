"""The methods of `Connection.audit`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.values import Duration, File


class AuditCommands(Commands):
    """List, resume or undo cluster changes, and share their journal with a team."""

    def share(
        self,
        *,
        retention: Duration | None = None,
        rules: File | None = None,
    ) -> Plan:
        """Make the cluster keep the journal, so that every operator can list, resume and undo everyone's changes.

        Returns the plan of `logctl audit share`; its `apply()` makes the change.

        Args:
            retention: How long finished changes are kept, or 'forever'. At first: 90d.
            rules: Publish this rules file in place of the cluster's present rules.
        """
        return self._change("audit share", locals())

    def unshare(
        self,
        *,
        rules_only: bool = False,
    ) -> Plan:
        """Delete the cluster's shared journal, with its rules, mutes and allowed delays.

        Returns the plan of `logctl audit unshare`; its `apply()` makes the change.

        Args:
            rules_only: Remove only the cluster's rules, and keep sharing the journal.
        """
        return self._change("audit unshare", locals())

    def close(
        self,
        work_id: str,
    ) -> Plan:
        """Give up an abandoned change or playbook run of a shared journal, so that health no longer reports it.

        Returns the plan of `logctl audit close`; its `apply()` makes the change.

        Args:
            work_id: Id of the change or playbook run, from `logctl cluster health`.
        """
        return self._change("audit close", locals())
