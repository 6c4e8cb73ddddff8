"""Fetches artifacts with the user's Maven, so that its mirrors, proxies, logins and cache apply."""

from __future__ import annotations

import re
import shlex
import shutil
import subprocess
from collections.abc import Callable, Sequence
from html import escape
from pathlib import Path
from threading import Timer
from typing import Final, NamedTuple

from logctl.common.errors import DeadlineExceeded, OperationFailed, UsageError

MAVEN_TIMEOUT_S: Final = 900.0
_DOWNLOADED: Final = re.compile(r"Downloaded from \S+: \S*/(\S+)")
_NO_NETWORK: Final = re.compile(
    r"Could not transfer|Unknown host|UnknownHost|Connection (refused|reset|timed out)|timed out|Network is unreachable"
)
Progress = Callable[[str], None]
"""Called with the name of each file that Maven has fetched."""


class Coordinates(NamedTuple):
    group: str
    artifact: str
    version: str
    packaging: str = "jar"
    classifier: str = ""


class MavenRequest(NamedTuple):
    """`title` names the artifacts in messages; `alternative` is the way to do without Maven. `excluded`: dependencies
    as GROUP:ARTIFACT, where * matches all. `repository`: a URL that is asked besides Maven Central."""

    title: str
    artifacts: Sequence[Coordinates]
    alternative: str
    excluded: Sequence[str] = ()
    repository: str | None = None


def find_maven(title: str, alternative: str) -> str:
    """Raises UsageError."""
    maven = shutil.which("mvn")
    if maven is None:
        raise UsageError(
            f"{title} is fetched with Maven, and there is no mvn on PATH.",
            f"Install Maven (Debian: apt-get install maven) or {alternative}.",
        )
    return maven


def copy_artifacts(request: MavenRequest, folder: Path, progress: Progress | None = None) -> None:
    """Copy the artifacts and their runtime dependencies into the folder; pom.xml is written beside it. Raises
    UsageError, OperationFailed, DeadlineExceeded, OSError."""
    maven, pom = find_maven(request.title, request.alternative), folder.parent / "pom.xml"
    pom.write_text(_pom(request), encoding="utf-8")
    command = [maven, "-B", "-U", "-f", str(pom), "dependency:copy-dependencies"]
    _follow([*command, f"-DoutputDirectory={folder}", "-DincludeScope=runtime"], request, progress)


def _follow(command: list[str], request: MavenRequest, progress: Progress | None) -> None:
    """Run Maven and report the files that it fetches. Raises when it fails."""
    output: list[str] = []
    with subprocess.Popen(
        command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as process:
        assert process.stdout is not None
        late = Timer(MAVEN_TIMEOUT_S, process.kill)
        late.start()
        try:
            for line in process.stdout:
                output.append(line.rstrip())
                fetched = _DOWNLOADED.search(line)
                if fetched and progress is not None:
                    progress(fetched[1])
            code = process.wait()
        except BaseException:
            process.kill()
            raise
        finally:
            expired = late.finished.is_set()
            late.cancel()
    if expired:
        raise DeadlineExceeded(
            f"Maven did not fetch {request.title} in {MAVEN_TIMEOUT_S:.0f} s.",
            "Check the network and Maven's proxy settings, then repeat the command.",
        )
    if code != 0:
        raise _not_fetched(request, output, command)


def _not_fetched(request: MavenRequest, output: list[str], command: list[str]) -> OperationFailed:
    errors = [line.removeprefix("[ERROR]").strip() for line in output if "ERROR" in line] or output[-1:]
    text = errors[0] if errors else "Maven printed nothing"
    by_hand = f"Run Maven yourself to see its whole output: {shlex.join(command)}"
    if f"Could not find artifact {request.artifacts[0].group}" in text or "was not found in" in text:
        return OperationFailed(f"Maven did not find {request.title} in its repositories.", by_hand)
    if _NO_NETWORK.search(text):
        return OperationFailed(
            f"Maven could not fetch {request.title}: the Maven repository was not reached. {text}",
            f"Check the network and Maven's proxy settings, or {request.alternative}.",
        )
    return OperationFailed(f"Maven could not fetch {request.title}: {text}", by_hand)


def _pom(request: MavenRequest) -> str:
    excluded = (name.split(":") for name in request.excluded)
    exclusions = "".join(f"<exclusion>{_tags(groupId=group, artifactId=name)}</exclusion>" for group, name in excluded)
    dependencies = "".join(
        f"<dependency>{_tags(groupId=group, artifactId=name, version=version, type=packaging, classifier=classifier)}"
        f"<exclusions>{exclusions}</exclusions></dependency>"
        for group, name, version, packaging, classifier in request.artifacts
    )
    repository = f"<repository>{_tags(id='logctl', url=request.repository)}</repository>" if request.repository else ""
    return (
        '<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>'
        "<groupId>logctl</groupId><artifactId>artifacts</artifactId><version>1</version><packaging>pom</packaging>"
        f"<repositories>{repository}</repositories><dependencies>{dependencies}</dependencies></project>\n"
    )


def _tags(**values: str) -> str:
    return "".join(f"<{name}>{escape(value)}</{name}>" for name, value in values.items() if value)
