"""The cluster that the dashboard shows: how it is reached, and why nothing may be changed there, if so."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final, NamedTuple

from logctl.admin.changes.guard import READ_ONLY
from logctl.admin.contexts.session import SILENT, FrontEnd, Session, session_with
from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings, is_read_only_shell
from logctl.common.system import shell_words

_SERVICE_FLAGS: Final = (
    ("--connect", "connect.url", ("connector", "playbook", "state")),
    ("--registry", "schema.registry.url", ("schema", "playbook", "state")),
)
_ADDRESS_PROPERTIES: Final = ("bootstrap.servers", "metadata.broker.list")
_COMMAND: Final = r"""logctl [a-z]+ (?:'[^']*'|"[^"]*"|\\.|(?! && )[^`|;'"\\])+"""
_COMMANDS: Final = rf"{_COMMAND}(?:(?:; | && |; if \(\$\?\) \{{ ){_COMMAND})*(?:; \}})*"
"""One command or several, also as `shell_words.chain` joins them."""
_ADVISED_COMMANDS: Final = re.compile(rf"(?<=`)(logctl [^`|]+)(?=`)|(?:^|(?<=: )){_COMMANDS}$")
"""A command in backticks, or commands between semicolons that are behind a colon at the end of a sentence, or alone."""
_NAMES_CLUSTER: Final = re.compile(r" (?:-[bC]|--from) |^logctl mirror .*--to ")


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
        context = self.connection_settings.context
        return context is not None and context.guard == "type-name"

    @property
    def refusal(self) -> str:
        """Why nothing may be changed; empty where it may."""
        if self.read_only:
            return "the dashboard was started with --read-only"
        if is_read_only_shell():
            return "LOGCTL_READ_ONLY=1 refuses every change"
        context = self.connection_settings.context
        if context is not None and context.guard == READ_ONLY:
            return f"context {context.name} is read-only"
        return ""

    @property
    def flags(self) -> list[str]:
        """The flags that name the cluster in a shell command. The current context and the local node are named too:
        either can be another cluster when the command is run."""
        target, settings = self.target, self.connection_settings
        flags = ["-C", settings.context.name] if settings.context is not None else []
        # -X is not repeated, because a property may be a secret.
        has_address_property = any(pair.partition("=")[0] in _ADDRESS_PROPERTIES for pair in target.properties)
        if target.bootstrap or settings.context is None or has_address_property:
            flags += ["-b", target.bootstrap or ",".join(map(str, settings.addresses))]
        flags += ["--command-config", target.command_config] if target.command_config else []
        return flags

    def command_line(self, command: str) -> str:
        """A single logctl command with the cluster's flags, which must precede a `--`."""
        words = shell_words.split(command)
        end = words.index("--") if "--" in words else len(words)
        flags = [*self.flags, *self._service_flags(words[1])] if words[1:] else self.flags
        line = shell_words.join([*words[:end], *flags, *words[end:]]) if words else ""
        # A shell would cut the name at the NUL, and the command would change another resource.
        has_nul = any("\0" in word for word in words)
        return f"# for reference only, do not run (a shell cannot pass a NUL byte): {line}" if has_nul else line

    def shown_command(self, command: str) -> str:
        """Return a command without the cluster's flags, which the header already names."""
        return command.replace(f" {shell_words.join(self.flags)}", "")

    def advice(self, text: str) -> str:
        """Return the text with the cluster's flags in each command that needs them."""
        from logctl.admin.health.causes.remedy_flags import OF_THIS_MACHINE

        def with_flags(command: re.Match[str]) -> str:
            if command[0].startswith(OF_THIS_MACHINE) or _NAMES_CLUSTER.search(command[0]):
                return command[0]
            before, dashes, after = command[0].partition(" -- ")
            return f"{before} {shell_words.join(self.flags)}{dashes}{after}"

        return _ADVISED_COMMANDS.sub(
            lambda match: with_flags(match) if match[1] else re.sub(_COMMAND, with_flags, match[0]), text
        )

    def _service_flags(self, noun: str) -> list[str]:
        """The flags for the services that the dashboard's own flags name, where the noun's commands use them."""
        urls = dict(pair.partition("=")[::2] for pair in self.target.properties)
        return [
            word
            for flag, name, nouns in _SERVICE_FLAGS
            if noun in nouns and name in urls
            for word in (flag, urls[name])
        ]

    @contextmanager
    def connect(self, front_end: FrontEnd = SILENT, timeout_s: float | None = None) -> Iterator[Session]:
        """A session of its own, for one thread."""
        with session_with(self.connection_settings, self.target, timeout_s or self.timeout_s, front_end) as session:
            session.cluster.is_read_only |= self.read_only
            yield session._replace(guard=READ_ONLY) if self.read_only else session
