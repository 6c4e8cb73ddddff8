"""What a node needs on its machine besides the program: a settings file and a systemd unit. Pure functions."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import Final, NamedTuple

from logctl.admin.contexts.inventory import RemoteHost
from logctl.common.files.properties import escaped
from logctl.local.systemd import command_words, service_unit, unit_command, unit_word

FILES: Final = ("executable", "settings", "unit")
"""The files of `NodePlaces` whose digests are the state of a machine."""
KEYSTORE_SUFFIX: Final = ".keystore.pem"
_FILE_SETTINGS: Final = ("ssl.keystore.location", "ssl.truststore.location")
_FILE_IN_VALUE: Final = re.compile(r'(?:\$\{file:|\bkeyTab\s*=\s*")([^:"}]+)[:"]')
_ENGINE_FLAG: Final = re.compile(r"""\s+(--translate\b|--(engine|kafka-home)(=|\s+)("(\\.|[^"\\])*"|'[^']*'|\S+))""")


class NodePlaces(NamedTuple):
    """The files of an installed node. All lie in one folder, from which systemd links the unit."""

    home: str
    service: str

    @property
    def executable(self) -> str:
        return f"{self.home}/logctl"

    @property
    def settings(self) -> str:
        return f"{self.home}/{self.service.removesuffix('.service')}.properties"

    @property
    def removed_settings(self) -> str:
        """Where the settings file of a decommissioned node is kept."""
        return f"{self.settings}.removed"

    @property
    def unit(self) -> str:
        return f"{self.home}/{self.service}"

    @property
    def tls(self) -> str:
        return f"{self.home}/tls"

    @property
    def keystore(self) -> str:
        return f"{self.tls}/{self.service.removesuffix('.service')}{KEYSTORE_SUFFIX}"

    @property
    def truststore(self) -> str:
        return f"{self.tls}/ca.pem"

    @property
    def password(self) -> str:
        """Holds the first user's password until the log directories are formatted."""
        return f"{self.tls}/admin.password"

    @property
    def cache(self) -> str:
        """Where the executable unpacks itself."""
        return f"{self.home}/cache"

    @property
    def previous(self) -> str:
        """The folder of replaced files, each named by its digest."""
        return f"{self.home}/previous"

    @property
    def build_history(self) -> str:
        """The digests of the executables that the machine has had (`build_history.py`)."""
        return f"{self.previous}/builds"


def file_bytes(text: str) -> bytes:
    """Return the content of a text file; bytes that were read from a machine and are not UTF-8 stay as they were."""
    return text.encode("utf-8", "surrogateescape")


def places_of(host: RemoteHost) -> NodePlaces:
    return NodePlaces(host.home, host.service)


def data_directories(host: RemoteHost) -> tuple[str, ...]:
    return host.directories or ("/var/lib/logctl",)


def directories_in(settings: Mapping[str, str]) -> tuple[str, ...]:
    """Return the log directories and the metadata directory, as far as they are absolute paths without variables."""
    listed = f"{settings.get('log.dirs') or settings.get('log.dir', '')},{settings.get('metadata.log.dir', '')}"
    paths = dict.fromkeys(map(str.strip, listed.split(",")))
    return tuple(path for path in paths if path.startswith("/") and "${" not in path)


def files_in(settings: Mapping[str, str]) -> list[tuple[str, str]]:
    """Return the files that a node reads at its start, each with the name of its setting. Paths with variables are
    omitted."""
    found = []
    for name, value in settings.items():
        paths = [value] if name.endswith(_FILE_SETTINGS) else _FILE_IN_VALUE.findall(value)
        paths += re.findall(r"^file:(?://)?(/.*)", value) if name.endswith(".endpoint.url") else []
        found += [(name, path) for path in paths if path and "${" not in path]
    return found


class EngineFlags(NamedTuple):
    """The flags of `node start` that choose the engine."""

    engine: str = "logctl"
    kafka_home: str | None = None
    translate: bool = False

    @classmethod
    def in_words(cls, words: Sequence[str]) -> EngineFlags:
        values = dict(pairwise(words)) | dict(word.split("=", 1) for word in words if "=" in word)
        return cls(values.get("--engine", "logctl"), values.get("--kafka-home"), "--translate" in words)

    @classmethod
    def in_command(cls, command: str) -> EngineFlags:
        """Return the flags in a unit's ExecStart."""
        return cls.in_words(command_words(command))

    def words(self) -> list[str]:
        words = ["--engine", "apache"] if self.engine == "apache" else []
        words += ["--kafka-home", self.kafka_home] if self.kafka_home else []
        return words + (["--translate"] if self.translate else [])

    def applied(self, command: str) -> str:
        """Return a unit's ExecStart with these flags in place of its own."""
        return " ".join([_ENGINE_FLAG.sub("", command.replace("\\\n", " ")).rstrip(), *map(unit_word, self.words())])


def start_command(host: RemoteHost, python: str) -> str:
    """Return a unit's ExecStart without engine flags. `python`: the interpreter of the machine."""
    places = places_of(host)
    return unit_command(python, [places.executable, "node", "start", "--config", places.settings])


def unit_text(host: RemoteHost, python: str, run_as: str, flags: EngineFlags) -> str:
    """Return the unit that runs the node in the foreground."""
    return service_unit(
        f"{'Apache Kafka' if flags.engine == 'apache' else 'logctl'} node {host.node_id}",
        run_as,
        flags.applied(start_command(host, python)),
        {"SHIV_ROOT": places_of(host).cache},
    )


def settings_text(settings: Mapping[str, str]) -> str:
    return "".join(f"{name}={escaped(value)}\n" for name, value in settings.items())
