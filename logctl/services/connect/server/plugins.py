"""The Connect plugins of this machine.

    $XDG_DATA_HOME/logctl/connect-plugins/
      NAME/plugin.json    the source, and the classes that the plugin's manifests name
      NAME/files/         its jars, which get a class loader of their own
      .lock               held during a change
      .staging/           a plugin that is being installed

A plugin appears by one rename when it is complete, so an interrupted installation leaves nothing that a worker loads.
"""

from __future__ import annotations

import hashlib
import json
import re
import shutil
import zipfile
import zlib
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final, NamedTuple

from logctl.common.errors import OperationFailed, UsageError
from logctl.common.system import folders
from logctl.common.system.locks import locked
from logctl.common.system.private_folders import make_private_folder
from logctl.local.jvm.maven import Coordinates, MavenRequest, Progress, copy_artifacts
from logctl.services.connect.server import KAFKA_VERSION
from logctl.services.connect.server.archives import unpack
from logctl.services.connect.server.avro_converter import CARRIER, extract_converter

SHORT_NAMES: Final = {
    "file": f"org.apache.kafka:connect-file:{KAFKA_VERSION}",
    "postgres": "io.debezium:debezium-connector-postgres:3.7.1.Final:tar.gz:plugin",
    "jdbc": "io.debezium:debezium-connector-jdbc:3.6.0.Final:tar.gz:plugin",
    "avro": CARRIER,
}
_OF_WORKER: Final = (
    *(f"org.apache.kafka:{name}" for name in ("kafka-clients", "connect-api", "connect-json", "connect-runtime")),
    "org.apache.kafka:connect-transforms",
    "org.slf4j:*",
)
"""The worker has these; a plugin must not bring its own."""
_NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,99}")
_COORDINATES: Final = re.compile(r"\w[\w.+-]*(:\w[\w.+-]*){2,4}", re.ASCII)
_VERSION_AND_ENDING: Final = re.compile(r"(-v?\d.*|(\.(tar|gz|tgz|bz2|xz|zip|jar))+)$")
_MANIFESTS: Final = tuple(f"META-INF/services/org.apache.kafka.{name}." for name in ("connect", "common.config"))
_MANIFEST_MAX_BYTES: Final = 1 << 20
_DESCRIPTION: Final = "plugin.json"


class PluginSource(NamedTuple):
    """`origin`: Maven coordinates, or the path of an archive, which then has a `digest`. `only_converter`: the
    plugin is the Avro converter inside that jar."""

    name: str
    origin: str
    digest: str = ""
    repository: str | None = None
    only_converter: bool = False


class InstalledPlugin(NamedTuple):
    """`classes`: connectors, converters, transforms and others, as far as the plugin's manifests name them."""

    source: PluginSource
    folder: Path
    classes: list[str]

    @property
    def size_bytes(self) -> int:
        return sum(path.stat().st_size for path in self.folder.rglob("*") if path.is_file())


def plugins_home(named: Path | None = None) -> Path:
    """Raises UsageError."""
    home = (named or folders.data_home() / "connect-plugins").absolute()
    if "," in str(home):
        raise UsageError(
            f"the plugin folder {home} has a comma in its path, but commas separate the folders in plugin.path",
            "choose another plugin folder with --plugins DIR",
        )
    return home


def plugin_source(text: str, name: str | None = None, repository: str | None = None) -> PluginSource:
    """Of a short name, Maven coordinates or a path. Raises UsageError."""
    if repository is not None and not re.fullmatch(r"(https?|file):/[^\s@]+", repository):
        raise UsageError(
            "--repository must be an https:, http: or file: URL without a login",
            "put the Maven repository's login into Maven's settings.xml, under the server id logctl",
        )
    if text in SHORT_NAMES:
        source = PluginSource(text, SHORT_NAMES[text], repository=repository, only_converter=text == "avro")
    elif _COORDINATES.fullmatch(text) and not Path(text).is_file():
        source = PluginSource(text.split(":")[1], text, repository=repository)
    elif not Path(text).is_file():
        raise UsageError(
            f"{text} is not a file, a known Connect plugin or Maven coordinates",
            f"give an archive file, a known plugin ({', '.join(SHORT_NAMES)}), or "
            "GROUP:ARTIFACT:VERSION[:PACKAGING[:CLASSIFIER]]",
        )
    elif repository is not None:
        raise UsageError(
            f"--repository cannot be combined with the file {text}",
            "leave out --repository: it applies only to plugins that Maven fetches",
        )
    else:
        with open(text, "rb") as file:
            digest = hashlib.file_digest(file, "sha256").hexdigest()
        source = PluginSource(_VERSION_AND_ENDING.sub("", Path(text).name), str(Path(text).absolute()), digest)
    if not _NAME.fullmatch(name := source.name if name is None else name):
        hint = "give the plugin a --name of only letters, digits, dots, hyphens and underscores"
        raise UsageError(f"{name!r} cannot be the name of a Connect plugin", hint)
    return source._replace(name=name)


def installed_plugins(home: Path) -> list[InstalledPlugin]:
    names = sorted(path.parent.name for path in home.glob(f"*/{_DESCRIPTION}"))
    return [plugin for name in names if (plugin := find_plugin(home, name))]


def find_plugin(home: Path, name: str) -> InstalledPlugin | None:
    if not _NAME.fullmatch(name):
        return None
    try:
        fields = json.loads((home / name / _DESCRIPTION).read_text(encoding="utf-8"))
        source = PluginSource(name, fields["origin"], fields["digest"], fields["repository"])
        source = source._replace(only_converter=fields.get("only_converter", False))
        return InstalledPlugin(source, home / name, fields["classes"])
    except OSError, ValueError, KeyError, TypeError:
        return None


def is_installed(home: Path, source: PluginSource) -> bool:
    """A snapshot may have changed in its repository, so it never counts as installed."""
    plugin = find_plugin(home, source.name)
    return plugin is not None and plugin.source == source and (bool(source.digest) or "-SNAPSHOT" not in source.origin)


def install_plugin(home: Path, source: PluginSource, progress: Progress | None = None) -> InstalledPlugin:
    """Replaces a plugin of the same name. Raises LogctlError."""
    folder = home / source.name
    with _changing(home) as staging:
        if folder.exists() and not (folder / _DESCRIPTION).exists():
            raise UsageError(
                f"the plugin folder {folder} exists, and was not installed by logctl", "choose another --name"
            )
        new = staging / "new"
        _gather(source, new / "files", staging, progress)
        classes = _classes(source, new / "files")
        (new / _DESCRIPTION).write_text(json.dumps({**source._asdict(), "classes": classes}), encoding="utf-8")
        if folder.exists():
            folder.rename(staging / "old")
        new.rename(folder)
        shutil.rmtree(staging)
    return InstalledPlugin(source, folder, classes)


def remove_plugin(home: Path, plugin: InstalledPlugin) -> None:
    """Raises OperationFailed."""
    with _changing(home) as staging:
        plugin.folder.rename(staging / "old")
        shutil.rmtree(staging)


@contextmanager
def _changing(home: Path) -> Iterator[Path]:
    """Yields an empty staging folder. After a failure only Maven's pom.xml stays there, which the hint refers to."""
    staging = home / ".staging"
    try:
        make_private_folder(home)
        with locked(home / ".lock", 0o666):
            shutil.rmtree(staging, ignore_errors=True)
            staging.mkdir()
            try:
                yield staging
            finally:
                for name in ("new", "download"):
                    shutil.rmtree(staging / name, ignore_errors=True)
    except OSError as error:
        raise OperationFailed(f"cannot change the Connect plugins in {home}: {error.strerror or error}") from None


def _gather(source: PluginSource, files: Path, staging: Path, progress: Progress | None) -> None:
    files.mkdir(parents=True)
    for path in [Path(source.origin)] if source.digest else _download(source, staging / "download", progress):
        if source.only_converter:
            extract_converter(path, files)
        elif path.suffix == ".jar":
            shutil.copyfile(path, files / path.name)
        elif path.suffix != ".pom":
            unpack(path, files)


def _download(source: PluginSource, folder: Path, progress: Progress | None) -> list[Path]:
    """A jar comes with its dependencies; an archive and the converter's jar hold them."""
    coordinates = Coordinates(*source.origin.split(":"))
    excluded = _OF_WORKER if coordinates.packaging == "jar" and not source.only_converter else ("*:*",)
    alternative = "download the plugin's archive yourself and install it from that file"
    request = MavenRequest(source.origin, [coordinates], alternative, excluded, source.repository)
    copy_artifacts(request, folder, progress)
    return sorted(folder.glob("*"))


def _classes(source: PluginSource, files: Path) -> list[str]:
    jars = [path for path in files.rglob("*.jar") if path.is_file() and not path.name.startswith("._")]
    if not jars:
        raise UsageError(f"cannot install {source.origin}: the plugin contains no jar", "nothing was installed")
    return sorted({name for jar in jars for name in _classes_in(source, jar)})


def _classes_in(source: PluginSource, jar: Path) -> Iterator[str]:
    try:
        with zipfile.ZipFile(jar) as zipped:
            for manifest in (name for name in zipped.namelist() if name.startswith(_MANIFESTS)):
                with zipped.open(manifest) as file:
                    lines = file.read(_MANIFEST_MAX_BYTES).decode(errors="replace").splitlines()
                yield from filter(None, (line.partition("#")[0].strip() for line in lines))
    except zipfile.BadZipFile, zlib.error, RuntimeError:
        raise UsageError(f"cannot install {source.origin}: {jar.name} is damaged", "nothing was installed") from None
