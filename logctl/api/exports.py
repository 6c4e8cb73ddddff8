"""The exports, which return documents and so are not in the catalogue. Generated classes inherit them."""

from __future__ import annotations

from typing import Any, Literal

from logctl.api.commands import Commands
from logctl.api.messages import Messages
from logctl.api.results import IncompleteRead, Rows
from logctl.api.values import OMITTED, Names, selection


class AclExport(Commands):
    def export(
        self,
        *,
        principal: Names = OMITTED,
        topic: Names = OMITTED,
        group: Names = OMITTED,
        pattern: Literal["any", "literal", "prefixed", "match"] = "any",
    ) -> dict[str, Any]:
        """Return ACLs as the content of a file for `acl.import_` or `state.apply`."""
        from logctl.admin.acls.acls import list_rules
        from logctl.admin.catalogue.acl import acl_filter

        given = {"principal": principal, "topic": topic, "group": group}
        with self._sessions.open() as session:
            wanted = acl_filter({name: selection(name, names) for name, names in given.items()}, pattern)
            return {"acls": [rule._asdict() for rule in list_rules(session.cluster, wanted, session.deadline)]}


class QuotaExport(Commands):
    def export(self) -> dict[str, Any]:
        """Return all quotas as the content of a file for `quota.import_` or `state.apply`."""
        from logctl.admin.quotas.quotas import list_quotas
        from logctl.admin.state.export import quota_document

        with self._sessions.open() as session:
            return {"quotas": [quota_document(quota) for quota in list_quotas(session.cluster, session.deadline)]}


class ConnectorExport(Commands):
    def export(self, connectors: Names = OMITTED) -> dict[str, Any]:
        """Return connectors as the content of a file for `connector.apply`. Secrets are masked."""
        from logctl.services.connect.admin.reads import export_document

        with self._session("connector export", Messages()) as session:
            return export_document(session, selection("connectors", connectors))


class StateExport(Commands):
    def export(
        self,
        *,
        kind: Names = OMITTED,
        owner: str = "exported",
        topic: Names = OMITTED,
        principal: Names = OMITTED,
        quota: Names = OMITTED,
        user: Names = OMITTED,
        subject: Names = OMITTED,
        connector: Names = OMITTED,
        fold_acls: bool = False,
    ) -> dict[str, Any]:
        """Return the resources that match the patterns as the content of a state file, without secrets."""
        from logctl.admin.state.export import export_scope, export_state

        with self._sessions.open() as session:
            patterns = {
                "topics": selection("topic", topic),
                "acls": selection("principal", principal),
                "quotas": selection("quota", quota),
                "users": selection("user", user),
                "schemas": selection("subject", subject),
                "connectors": selection("connector", connector),
            }
            scope, everything = export_scope(selection("kind", kind), patterns)
            exported = export_state(session, owner, scope, as_far_as_offered=everything)
            exported = exported.with_folded_acls() if fold_acls else exported
            for sentence in exported.left_out:
                session.front_end.warn(sentence)
            if exported.failures:
                raise IncompleteRead(Rows(ok=False, document=exported.document), exported.failures)
            return exported.document
