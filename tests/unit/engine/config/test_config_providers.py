"""References in settings: what `${provider:path:key}` stands for, and what is refused."""

from __future__ import annotations

from pathlib import Path

import pytest

from logctl.common.errors import UsageError
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.settings import Settings
from logctl.local.apache.by_config import ByConfig

CLASSES = "org.apache.kafka.common.config.provider"
DECLARED = {
    "config.providers": "env, file,mounted,aws,bare",
    "config.providers.env.class": f"{CLASSES}.EnvVarConfigProvider",
    "config.providers.env.param.allowlist.pattern": "DATA|NO_.*",
    "config.providers.file.class": f"{CLASSES}.FileConfigProvider",
    "config.providers.mounted.class": f"{CLASSES}.DirectoryConfigProvider",
    "config.providers.aws.class": "com.example.Secrets",
}


def settings(declared: dict[str, str] = DECLARED, **given: str) -> Settings:
    texts = {**declared, **{name.replace("_", "."): text for name, text in given.items()}}
    return Settings.of(ConfigFileEntry(name, text, "f:1") for name, text in texts.items())


@pytest.fixture
def place(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("DATA", "/data")
    monkeypatch.setenv("SECRET", "hush")
    (tmp_path / "place.properties").write_text("# where\nrack = r1\nhours=24\n")
    (tmp_path / "rack").write_text("r2\n")
    return tmp_path


def test_each_provider_of_apache_puts_its_value_in_place(place: Path) -> None:
    given = settings(
        log_dirs="${env:DATA}/a,${env:DATA}/b",
        broker_rack=f"${{file:{place}/place.properties:rack}}",
        log_retention_hours=f"${{file:{place}/place.properties:hours}}",
    )
    assert given.log_dirs == ["/data/a", "/data/b"]
    assert given.text("broker.rack") == "r1"
    assert given.integer("log.retention.hours") == 24
    assert settings(broker_rack=f"${{mounted:{place}:rack}}").text("broker.rack") == "r2"


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("${env:NO_SUCH}/a", "log.dirs refers to ${env:NO_SUCH}, but the environment variable NO_SUCH is not set"),
        ("${env:SECRET}", "allowlist.pattern does not allow the environment variable"),
        ("${env:/etc:DATA}", "the environment provider does not accept a path"),
        ("${file:PLACE/place.properties:zone}", "place.properties has no property named zone"),
        ("${file:PLACE/none:zone}", "none cannot be read: no such file or directory"),
        ("${vault:DATA}", "config.providers does not list the provider 'vault'"),
        ("${bare:DATA}", "config.providers.bare.class is not set"),
        ("${aws:DATA}", "this node has no provider com.example.Secrets"),
    ],
)
def test_no_directory_is_ever_called_like_a_reference(place: Path, text: str, says: str) -> None:
    with pytest.raises(UsageError) as found:
        settings(log_dirs=text.replace("PLACE", str(place)))
    assert found.value.message.startswith("f:1: log.dirs refers to ${")
    assert says in found.value.message


def test_files_are_read_below_the_allowed_paths_only(place: Path) -> None:
    bounded = {**DECLARED, "config.providers.file.param.allowed.paths": str(place)}
    reference = f"${{file:{place}/place.properties:rack}}"
    assert settings(bounded, broker_rack=reference).text("broker.rack") == "r1"
    bounded["config.providers.file.param.allowed.paths"] = f"{place}/other"
    with pytest.raises(UsageError, match=r"allowed\.paths does not allow the path"):
        settings(bounded, broker_rack=f"${{file:{place}/other/../place.properties:rack}}")


def test_a_file_for_apache_kafka_is_read_the_same_and_left_as_it_is(place: Path) -> None:
    texts = {**DECLARED, "node.id": "1", "log.dirs": "${env:DATA}/a", "ssl.keystore.password": "${aws:keystore}"}
    node = ByConfig.checked(dict(texts), None, None, None)
    assert node.log_dirs == [Path("/data/a")]
    assert node.settings == texts
