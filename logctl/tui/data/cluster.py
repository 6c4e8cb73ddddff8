"""The cluster that the dashboard shows: how it is reached, and why nothing may be changed there, if so."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Final, NamedTuple

from logctl.admin.changes.guard import READ_ONLY
from logctl.admin.contexts.protection import guarding_context
from logctl.admin.contexts.session import SILENT, FrontEnd, Session, session_with
from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings, is_read_only_shell
from logctl.common.advice import Command, advising
from logctl.common.errors import UsageError
from logctl.common.system import shell_words

_SERVICE_PROPERTIES: Final = {"connect.url": "connect", "schema.registry.url": "registry"}
_ADDRESS_PROPERTIES: Final = ("bootstrap.servers", "metadata.broker.list")


class ShownCluster(NamedTuple):
    """`connection_settings` was looked up once, so that passwords are asked for once. `read_only`: --read-only was
    given. `name`: what it is called on the screen, where it has no context."""

    target: ClusterTarget
    connection_settings: ConnectionSettings
    timeout_s: float = 10.0
    read_only: bool = False
    name: str = ""

    @property
    def label(self) -> str:
        """The context's name, the cluster's, or the first bootstrap address."""
        context = self.connection_settings.context
        return context.name if context is not None else self.name or str(self.connection_settings.addresses[0])

    @property
    def colour(self) -> str:
        """The colour of the context; empty without one."""
        context = self.connection_settings.context
        return (context.colour or "") if context is not None else ""

    @property
    def guarded(self) -> bool:
        """Whether a name is to be typed before a risky change."""
        with suppress(UsageError):
            context = guarding_context(self.target, self.connection_settings)
            return context is not None and context.guard == "type-name"
        return False

    @property
    def refusal(self) -> str:
        """Why nothing may be changed; empty where it may."""
        if self.read_only:
            return "the dashboard was started with --read-only"
        if is_read_only_shell():
            return "LOGCTL_READ_ONLY=1 refuses every change"
        try:
            context = guarding_context(self.target, self.connection_settings)
        except UsageError as error:
            return error.message
        if context is not None and context.guard == READ_ONLY:
            return f"context {context.name} is read-only"
        return ""

    def flags_for(self, words: Sequence[str]) -> list[str]:
        """Return the flags that name the cluster in a shell command. The current context and the local node are named
        too: either can be another cluster when the command is run. -X is not repeated."""
        target, settings = self.target, self.connection_settings
        given = dict(pair.partition("=")[::2] for pair in target.properties)
        needs_address = settings.context is None or not given.keys().isdisjoint(_ADDRESS_PROPERTIES)
        return ClusterTarget(
            target.bootstrap or (",".join(map(str, settings.addresses)) if needs_address else None),
            settings.context and settings.context.name,
            target.command_config,
            services={kind: given[name] for name, kind in _SERVICE_PROPERTIES.items() if name in given},
        ).flags_for(words)

    def command_line(self, command: str) -> str:
        """Return the line of a view or a form with the cluster's flags."""
        words = shell_words.split(command)[1:]
        return Command(t"{words}", self).line if words else ""

    def shown_command(self, command: str) -> str:
        """Return a command without the cluster's flags, which the header already names."""
        return command.replace(f" {shell_words.join(self.flags_for(['topic']))}", "")

    @contextmanager
    def connect(self, front_end: FrontEnd = SILENT, timeout_s: float | None = None) -> Iterator[Session]:
        """A session of its own, for one thread."""
        timeout_s = timeout_s or self.timeout_s
        with advising(self), session_with(self.connection_settings, self.target, timeout_s, front_end) as session:
            if self.read_only:
                session.cluster.forbids_changes = lambda: True
            yield session._replace(guard=READ_ONLY) if self.read_only else session
