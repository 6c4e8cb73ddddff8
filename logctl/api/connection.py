"""`connect`, and the connection that it returns."""

from __future__ import annotations

import math
import os
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from typing import Self

from logctl.admin.changes.arguments import VALUE_TYPES
from logctl.admin.contexts.property_names import is_secret
from logctl.admin.contexts.service_kinds import KINDS
from logctl.admin.contexts.session import Session
from logctl.admin.contexts.target import chosen_target
from logctl.admin.journal.history import JournalledPlan
from logctl.admin.runner import Origin, journalled_target, plan_resume, plan_undo
from logctl.api.audit import Audit, history_for
from logctl.api.delays import GroupDelays
from logctl.api.messages import hints_in_tracebacks
from logctl.api.nouns import Nouns
from logctl.api.plans import Plan
from logctl.api.playbooks import Playbooks
from logctl.api.sessions import Sessions
from logctl.api.values import Duration, File, Names, Settings, plain_value
from logctl.client.deadline import Deadline
from logctl.common.durations import parse_duration_s
from logctl.common.errors import Cancelled, DeadlineExceeded, UsageError
from logctl.common.system.waits import wait_interruptibly
from logctl.security.secrets import Secret


class Connection(Nouns):
    """A cluster, with an attribute for each noun of the shell. Threads may share a connection."""

    def __init__(self, sessions: Sessions) -> None:
        super().__init__(sessions)
        self._sessions = sessions
        self.audit: Audit = Audit(sessions)
        self.group_delay = GroupDelays(sessions)
        self.playbook = Playbooks(sessions)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        settings = self._sessions.settings
        return f"<Connection: {settings.context.name if settings.context else ','.join(map(str, settings.addresses))}>"

    def close(self) -> None:
        """Close the sockets to the brokers, and cancel the calls that other threads are making."""
        self._sessions.close()

    @hints_in_tracebacks()
    def undo(self, change_id: str) -> Plan:
        """Plan the undo of a change. `change_id` is its id, or 'last' for this machine's newest on this cluster."""
        record = history_for(self._sessions, change_id).to_undo(change_id)
        with self._session_of(record) as session:
            return Plan(self._sessions, plan_undo(session, record, Origin("logctl audit undo")))

    @hints_in_tracebacks()
    def resume(self, change_id: str) -> Plan:
        """Plan the rest of a change that was interrupted or partly done."""
        record = history_for(self._sessions, change_id).to_resume(change_id)
        with self._session_of(record) as session:
            return Plan(self._sessions, plan_resume(session, record, Origin("logctl audit resume")))

    def wait_until[Value](
        self, condition: Callable[[], Value | None], *, timeout: Duration, interval: Duration = "1s"
    ) -> Value:
        """Call `condition` until it returns a true value, and return that value.

        Raises `DeadlineExceeded` after `timeout`. An exception of `condition` ends the wait.
        """
        deadline = Deadline(parse_duration_s(str(plain_value("timeout", timeout))))
        interval_s = parse_duration_s(str(plain_value("interval", interval)))
        while not (value := condition()):
            if deadline.expired:
                raise DeadlineExceeded(f"the condition was not met {deadline.limit}")
            if wait_interruptibly(self._sessions.closed.wait, min(interval_s, deadline.left_s)):
                raise Cancelled("the connection was closed during the wait")
        return value

    def _session_of(self, record: JournalledPlan) -> AbstractContextManager[Session]:
        """Open a session with this connection's brokers, and with the services of the recorded change."""
        own = self._sessions.target
        recorded = journalled_target(own, record)
        target = own._replace(services=recorded.services, broker_optional=recorded.broker_optional)
        return self._sessions.open(target=target)


@hints_in_tracebacks()
def connect(
    bootstrap: Names | None = None,
    *,
    context: str | None = None,
    command_config: File | None = None,
    properties: Settings | None = None,
    services: Mapping[str, str] | None = None,
    timeout_s: float = 30.0,
) -> Connection:
    """Return a connection to a cluster, for use in a `with` statement. No broker is contacted before the first call.

    The first four arguments are the shell's `-b`, `-C`, `--command-config` and `-X`, with the same defaults: the
    environment variables, the current context, and the node of `logctl up`. `properties` may hold passwords.
    `services` has URLs under the names 'registry', 'connect' and 'flink'. `timeout_s` limits each call, or each step
    of a long change.
    """
    addresses = bootstrap if bootstrap is None or isinstance(bootstrap, str) else ",".join(bootstrap)
    path = None if command_config is None else os.fspath(command_config)
    urls = dict(services or {})
    if unknown := urls.keys() - KINDS.keys():
        raise UsageError(f"services: {min(unknown)!r} is not one of {', '.join(KINDS)}")
    for name, text in {"bootstrap": addresses, "context": context, "command_config": path, **urls}.items():
        if text == "":  # an unset variable must not select the default cluster
            raise UsageError(f"the argument `{name}` is empty", "give the argument a value, or omit it")
    if not 0 < timeout_s < math.inf:
        raise UsageError(f"timeout_s: {timeout_s} is not a positive number of seconds")
    pairs, secrets = _split_secrets(properties or {})
    target = chosen_target(addresses, context, path, pairs)._replace(services=urls, secrets=secrets)
    return Connection(Sessions(target, timeout_s))


def _split_secrets(properties: Settings) -> tuple[list[str], list[tuple[str, Secret]]]:
    """Return the ordinary properties as NAME=VALUE, and the secret properties."""
    pairs, secrets = [], []
    for name, value in plain_value("properties", properties).items():
        if isinstance(value, Secret) or is_secret(name):
            secrets.append((name, VALUE_TYPES[Secret].read(name, value)))
        else:
            pairs.append(f"{name}={VALUE_TYPES[str].read(name, value)}")
    return pairs, secrets
