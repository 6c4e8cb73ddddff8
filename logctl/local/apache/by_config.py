"""A node of Apache Kafka that is started with a user's config file, without a layout made by `logctl up`.

The file is used as it is, with `-c` settings over it. It decides everything: roles, listeners, quorum, directories.
Nothing is added, and Apache Kafka itself reports what is wrong in it.

The user of a service may write to its log directory, but not to the parent (/var/lib). The generated files are
therefore plain files in the log directory, where Apache Kafka refuses only unknown directories.
"""

from __future__ import annotations

import os
import re
import subprocess
import tempfile
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from logctl.common.errors import OperationFailed, UsageError
from logctl.common.system.private_folders import open_private
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.config_providers import is_provider, resolved
from logctl.local import local_cluster, local_nodes, start_options
from logctl.local.apache.layout import HEAP, ApacheMember, files_of
from logctl.local.apache.node import BOTH, ApacheNode, NodeFiles, flags_of_environment, why_failed
from logctl.local.jvm.kafka_jars import VERSION
from logctl.local.jvm.reasons import decisive_line
from logctl.local.jvm.relay import OutputRelay
from logctl.local.local_nodes import APACHE_PREFIX
from logctl.local.node_engines import APACHE_FOLDER, APACHE_MEMORY

_LISTENER: Final = re.compile(r"(\w[\w.-]*)://(\[[^]]*\]|[^:]*):(\d+)")
_CONSOLE_TOO: Final = """\
rootLogger.appenderRef.console.ref = console
appender.console.type = Console
appender.console.name = console
appender.console.layout.type = PatternLayout
appender.console.layout.pattern = %p %m (%c)%n
"""


@dataclass
class ConfiguredNode(ApacheNode):
    """A node with the properties of the file only. `write_line` receives Kafka's log and the output of the JVM."""

    write_line: Callable[[str], None] | None = None
    _relay: OutputRelay | None = None

    def properties(self) -> dict[str, str]:
        return dict(self.settings)

    def refuse_taken_ports(self) -> None:
        """Not checked: the listeners may be on any address, and Apache Kafka reports a port in use."""

    def _log4j_properties(self) -> str:
        return super()._log4j_properties() + (_CONSOLE_TOO if self.write_line else "")

    def _spawn(self, output: int) -> subprocess.Popen[bytes]:
        if self.write_line is None:
            return super()._spawn(output)
        process = super()._spawn(subprocess.PIPE)
        assert process.stdout is not None
        self._relay = OutputRelay(process.stdout, self.write_line)
        return process

    def why_ended(self) -> str:
        if self._relay is None:
            return super().why_ended()
        last_lines = self._relay.drain()
        # For `node status`. A full disk may be the reason for the end.
        with suppress(OSError), open(self.paths.output, "w", encoding="utf-8", opener=open_private) as output:
            output.write(last_lines)
        return why_failed(self.paths) or decisive_line(last_lines)

    def clean_up(self) -> None:
        """After the JVM's end: copies the rest of its output, and leaves no settings in the log directory."""
        if self._relay is None or self.running:
            return
        self._relay.drain()
        if self.paths.properties.parent == self.data:
            with suppress(OSError):
                self.paths.properties.unlink()


def start_lock_of(log_dir: Path) -> Path | None:
    """Decides where the generated files are: returns the start lock in the log directory, which marks that they are
    there, or None for those of a data folder. Raises OperationFailed."""
    lock = log_dir / f"{APACHE_PREFIX}lock"
    if not os.path.exists(lock) and _has_files_beside(log_dir):
        return None
    try:
        open(lock, "ab", opener=open_private).close()
    except OSError as error:
        raise OperationFailed(
            f"cannot write {lock}: {error.strerror}", "run the node as the user who owns its log directory"
        ) from error
    return lock


def _has_files_beside(log_dir: Path) -> bool:
    """Whether the parent is a data folder, or has this node's files from an earlier release, and may be written."""
    parent, folder = log_dir.parent, log_dir.parent / APACHE_FOLDER
    marks = (
        parent / start_options.FILE,
        parent / local_cluster.FILE,
        folder / APACHE_MEMORY,
        folder / f"{log_dir.name}.properties",
    )
    return any(map(os.path.exists, marks)) and os.access(folder if os.path.exists(folder) else parent, os.W_OK)


@dataclass(frozen=True)
class ByConfig:
    """A config file in the place of a layout."""

    settings: dict[str, str]
    version: str = VERSION
    kafka_home: str | None = None
    heap: str = HEAP
    write_line: Callable[[str], None] | None = None

    @classmethod
    def checked(
        cls, settings: dict[str, str], version: str | None, kafka_home: str | None, heap: str | None
    ) -> ByConfig:
        """Raises UsageError when a required setting is missing."""
        found = cls(settings, version or VERSION, kafka_home, heap or HEAP)
        for name in ("node.id", "log.dirs"):
            if not found.text(name):
                raise UsageError(f"the setting {name} is required, but is not set")
        if not found.text("node.id").isdecimal():
            raise UsageError(f"node.id must be a whole number, not {found.text('node.id')!r}")
        return found

    def text(self, name: str, otherwise: str = "") -> str:
        """A setting with its references to config providers resolved. Raises UsageError."""
        wanted = [
            ConfigFileEntry(one, text, one) for one, text in self.settings.items() if one == name or is_provider(one)
        ]
        return next((entry.text for entry in resolved(wanted) if entry.name == name), otherwise)

    @property
    def log_dirs(self) -> list[Path]:
        return [Path(text.strip()).absolute() for text in self.text("log.dirs").split(",") if text.strip()]

    @property
    def metadata_dir(self) -> Path:
        return Path(self.text("metadata.log.dir")).absolute() if self.text("metadata.log.dir") else self.log_dirs[0]

    @property
    def cluster_id(self) -> str:
        return local_nodes.read_properties(self.log_dirs[0] / "meta.properties").get("cluster.id", "")

    @property
    def members(self) -> tuple[ApacheMember, ...]:
        named = tuple(role.strip() for role in self.text("process.roles", ",".join(BOTH)).split(","))
        _, port = self._client_address(named)
        return (ApacheMember(int(self.text("node.id")), port, port, named),)

    def _client_address(self, roles: Sequence[str]) -> tuple[str, int]:
        """The client address: the first listener of the broker, or of a controller without broker role the first
        one."""
        controllers = {name.strip() for name in self.text("controller.listener.names").split(",")}
        found = _LISTENER.findall(self.text("listeners", "PLAINTEXT://:9092"))
        fitting = [one for one in found if "broker" not in roles or one[0] not in controllers]
        if not fitting:
            raise UsageError("the setting `listeners` has no address of the form NAME://host:port")
        return fitting[0][1].strip("[]") or "127.0.0.1", int(fitting[0][2])

    def node(self, data: Path, member: ApacheMember) -> ConfiguredNode:
        """The process."""
        host, _ = self._client_address(member.roles)
        return ConfiguredNode(
            data,
            member.port,
            member.controller_port,
            settings=self.settings,
            node_id=member.node_id,
            cluster_id=self.cluster_id,
            host="127.0.0.1" if host in ("0.0.0.0", "::") else host,
            heap=self.heap,
            jvm_flags=flags_of_environment(),
            kafka_home=Path(self.kafka_home) if self.kafka_home else None,
            version=self.version,
            roles=member.roles,
            files=files_of(self.log_dirs[0]),
            write_line=self.write_line,
        )

    def format(self, cluster_id: str, options: Sequence[str]) -> None:
        """Only the log directories are written: the tool reads its settings from a private temporary folder."""
        with tempfile.TemporaryDirectory(prefix="logctl-format-") as folder:
            node = self.node(Path(folder), self.members[0])
            node.cluster_id, node.files = cluster_id, NodeFiles.inside(Path(folder))._replace(data=self.log_dirs[0])
            node.format(options)

    def save(self, data: Path) -> None:
        """Nothing to save: the file belongs to the user."""


@dataclass(frozen=True)
class NodeConfigs:
    """A `NodePlan` of nodes that each have their own settings."""

    configs: dict[ApacheMember, ByConfig]
    cluster_id: str
    version: str
    dies_with_parent: bool

    @property
    def members(self) -> tuple[ApacheMember, ...]:
        return tuple(self.configs)

    def node(self, data: Path, member: ApacheMember) -> ApacheNode:
        node = self.configs[member].node(data, member)
        node.dies_with_parent = self.dies_with_parent
        return node

    def save(self, data: Path) -> None:
        """The folder has its layout already."""
