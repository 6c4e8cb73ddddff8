"""`logctl service connect plugin` with a real Maven."""

from __future__ import annotations

from support.clusters.connect_plugins import worker_environment
from support.command_runner import run_command
from support.shared.connect_plugins import JAR, home

__all__ = ["home"]


def test_maven_fetches_a_jar_and_its_dependencies_from_another_repository(tmp_path, home, monkeypatch) -> None:
    monkeypatch.setenv("MAVEN_OPTS", worker_environment("file")["KAFKA_JVM_PERFORMANCE_OPTS"])
    version = "<version>1-SNAPSHOT</version>"
    dependency = "<dependency><groupId>{}</groupId><artifactId>{}</artifactId>" + version + "</dependency>"
    needed = dependency.format("test.logctl", "library") + dependency.format("org.apache.kafka", "connect-api")
    for name, dependencies in (("acme", needed), ("library", "")):
        folder = tmp_path / "repository/test/logctl" / name / "1-SNAPSHOT"
        folder.mkdir(parents=True)
        (folder / f"{name}-1-SNAPSHOT.jar").write_bytes(JAR)
        (folder / f"{name}-1-SNAPSHOT.pom").write_text(
            f"<project><modelVersion>4.0.0</modelVersion><groupId>test.logctl</groupId><artifactId>{name}</artifactId>"
            f"{version}<dependencies>{dependencies}</dependencies></project>"
        )
    repository = (tmp_path / "repository").as_uri()
    done = run_command("connect", "plugin", "install", "test.logctl:acme:1-SNAPSHOT", "--repository", repository)
    assert done.code == 0, done.err
    assert sorted(path.name for path in home.rglob("*.jar")) == ["acme-1-SNAPSHOT.jar", "library-1-SNAPSHOT.jar"]
