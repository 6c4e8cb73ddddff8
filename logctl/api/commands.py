"""Runs the catalogue's reads and plans its changes, for the generated classes in `nouns/`."""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import AbstractContextManager
from typing import Any

from logctl.admin.catalogue.read_registry import ALL_CONTEXTS, find_read, with_cluster_id
from logctl.admin.changes.registry import find, written_operation
from logctl.admin.contexts.session import Session
from logctl.admin.plugins import needs_broker
from logctl.admin.runner import Origin, plan_or_continue
from logctl.api.messages import Messages, hints_in_tracebacks
from logctl.api.plans import Plan
from logctl.api.results import IncompleteRead, Rows
from logctl.api.sessions import Sessions
from logctl.api.values import catalogue_arguments


class Commands:
    """The commands of one noun."""

    def __init__(self, sessions: Sessions) -> None:
        self._sessions = sessions

    def _session(
        self, command: str, messages: Messages, *, has_topic: bool = False, asks_all: bool = False
    ) -> AbstractContextManager[Session]:
        is_optional = asks_all or not needs_broker(command, has_topic=has_topic)
        return self._sessions.open(messages, self._sessions.target._replace(broker_optional=is_optional))

    @hints_in_tracebacks()
    def _read(self, command: str, given: Mapping[str, Any]) -> Rows[Any]:
        read, messages = find_read(command), Messages()
        poll = read.poller(catalogue_arguments(read, given))
        with self._session(command, messages, asks_all=bool(given.get(ALL_CONTEXTS.name))) as session:
            view = with_cluster_id(poll(session), read.listing, session)
            document = json.loads(json.dumps(view.document()))  # tuples and enums become what the row types declare
        rows: Rows[Any] = Rows(
            document[view.noun],
            ok=view.outcome == "ok" and not view.errors,
            document=document,
            warnings=messages.warnings,
            notes=[*messages.notes, *view.footnotes],
        )
        if view.errors:
            raise IncompleteRead(rows, view.errors)
        return rows

    @hints_in_tracebacks()
    def _change(self, command: str, given: Mapping[str, Any]) -> Plan:
        noun, _, verb = command.partition(" ")
        change, messages = find(noun, verb), Messages()
        operation = written_operation(noun, verb, catalogue_arguments(change, given))
        with self._session(command, messages, has_topic=given.get("topic") is not None) as session:
            run = plan_or_continue(session, operation, Origin(change.command))
        return Plan(self._sessions, run, tuple(messages.warnings))
