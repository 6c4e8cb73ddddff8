"""`logctl service connect plugin`: archives, Maven coordinates, and archives that must be refused."""

from __future__ import annotations

import io
import os
import tarfile
import zipfile
from collections.abc import Mapping
from pathlib import Path

import pytest
from support.command_runner import CommandResult, run_command
from support.shared.connect_plugins import JAR, home, zipped

from logctl.common.errors import UsageError
from logctl.local import services
from logctl.services.connect.server.archives import unpack
from logctl.services.connect.server.worker import PLUGINS_FILE

__all__ = ["home"]


def tarred(files: Mapping[str, bytes], kind: bytes = tarfile.REGTYPE, mode: str = "w:gz") -> bytes:
    with tarfile.open(fileobj=(buffer := io.BytesIO()), mode=mode) as archive:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            member.size, member.type, member.linkname = len(content), kind, "../outside"
            archive.addfile(member, io.BytesIO(content))
    return buffer.getvalue()


def install(name: str, content: bytes, *more: str) -> CommandResult:
    Path(name).write_bytes(content)
    return run_command("connect", "plugin", "install", name, *more)


def listed() -> dict[str, list[str]]:
    plugins = run_command("connect", "plugin", "list", "-o", "json").json["plugins"]
    return {plugin["name"]: plugin["connectors"] for plugin in plugins}


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("acme-1.2.zip", zipped({"acme/lib/a.jar": JAR})),
        ("acme-1.2-plugin.tar.gz", tarred({"acme/a.jar": JAR})),
        ("acme.tar", tarred({"a.jar": JAR}, mode="w")),
        ("acme.jar", JAR),
    ],
    ids=["zip", "tar.gz", "tar", "jar"],
)
def test_an_archive_is_installed_once_and_removed(name: str, content: bytes) -> None:
    assert "connectors: acme.SinkConnector" in install(name, content).err
    assert "already installed" in install(name, content).err
    assert listed() == {"acme": ["acme.SinkConnector"]}
    assert run_command("connect", "plugin", "remove", "acme", "other").code == 1
    assert run_command("connect", "plugin", "remove", "acme").code == 0
    assert listed() == {}


def test_a_new_version_replaces_all_files_and_names_the_workers_to_restart(home: Path) -> None:
    install("acme-1.zip", zipped({"old.jar": JAR}))
    with services.claimed_name("connect", None) as name:
        services.publish_service(services.LocalService(name, "connect", "running", os.getpid()))
        (services.service_folder(name) / PLUGINS_FILE).write_text(str(home))
        assert "Connect worker connect needs a restart" in install("acme-2.zip", zipped({"new.jar": JAR})).err
        assert "restart" not in install("acme-2.zip", zipped({"new.jar": JAR})).err
        assert "restart" not in install("acme.jar", JAR, "--plugins", "elsewhere").err
    assert [path.name for path in home.rglob("*.jar")] == ["new.jar"]


def test_only_the_converter_is_installed_from_the_jar_that_contains_it(home: Path, monkeypatch) -> None:
    content = {"com/snowflake/Sink.class": b"", "META-INF/services/java.sql.Driver": b""}

    def download(request, folder: Path, progress) -> None:
        folder.mkdir()
        (folder / "carrier.jar").write_bytes(zipped(content))

    monkeypatch.setattr("logctl.services.connect.server.plugins.copy_artifacts", download)
    command = "connect", "plugin", "install", "avro"
    assert (run_command(*command).code, listed()) == (2, {})
    content["io/confluent/connect/avro/AvroConverter.class"] = b""
    assert "converters: io.confluent.connect.avro.AvroConverter" in run_command(*command).err
    assert "already installed" in run_command(*command).err
    with zipfile.ZipFile(*home.rglob("*.jar")) as jar:
        assert [name.rpartition(".")[2] for name in jar.namelist()] == ["class", "Converter"]


REFUSED = {
    "parent": (zipped({"a.jar": JAR, "../../../../outside": b""}), "points outside the plugin's folder"),
    "parent in a tar": (tarred({"a/../../../../../outside": b""}), "points outside the plugin's folder"),
    "symbolic link": (tarred({"link": b""}, tarfile.SYMTYPE), "is a link or a device"),
    "hard link": (tarred({"link": b""}, tarfile.LNKTYPE), "is a link or a device"),
    "no jar": (zipped({"README": b""}), "contains no jar"),
    "damaged jar": (zipped({"a.jar": b"text"}), "a.jar is damaged"),
    "truncated": (tarred({"a.jar": bytes(range(256)) * 4000})[:-900], "is damaged"),
    "no archive": (b"<html>", "not a zip or tar archive"),
}


@pytest.mark.parametrize("case", REFUSED)
def test_a_refused_archive_leaves_the_installed_plugin_as_it_was(tmp_path: Path, home: Path, case: str) -> None:
    install("acme.jar", JAR)
    done = install("acme-2.zip", REFUSED[case][0])
    assert (done.code, REFUSED[case][1] in done.err) == (2, True), done.err
    assert [path.name for path in home.rglob("*.jar")] == ["acme.jar"]
    assert list(tmp_path.rglob("outside")) == []


def test_absolute_paths_and_oversized_content_are_refused(tmp_path: Path) -> None:
    Path("absolute.tgz").write_bytes(tarred({str(tmp_path / "outside"): b""}))
    with pytest.raises(UsageError, match="points outside"):
        unpack(Path("absolute.tgz"), tmp_path / "files")
    Path("large.zip").write_bytes(zipped({"a": bytes(600_000), "b": bytes(600_000)}))
    with pytest.raises(UsageError, match="unpacks to more than 1 MiB"):
        unpack(Path("large.zip"), tmp_path / "files", max_bytes=1 << 20)


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["mysql"], "a known plugin (file, postgres, jdbc"),
        (["a:b"], "or Maven coordinates"),
        (["a:b:${env.HOME}"], "or Maven coordinates"),
        (["file", "--name", "../x"], "cannot be the name of a Connect plugin"),
        (["file", "jdbc", "--name", "x"], "the same name"),
        (["a:b:1", "--repository", "https://ann:pw@127.0.0.1:1/maven"], "without a login"),
    ],
)
def test_invalid_sources_are_usage_errors(words: list[str], message: str) -> None:
    done = run_command("connect", "plugin", "install", *words)
    assert (done.code, message in done.err) == (2, True), done.err
