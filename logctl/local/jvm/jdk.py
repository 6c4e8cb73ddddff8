"""Finds a Java runtime, and makes its command line and environment."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import Final, NamedTuple

from logctl.common.amounts import size_bytes
from logctl.common.errors import UsageError

JAVA_AT_LEAST: Final = 17


class Jdk(NamedTuple):
    """A Java runtime; `version` is its major version, 0 when it cannot be run."""

    binary: Path
    version: int


def java() -> Path:
    """A `java` of version 17 or newer: `$JAVA_HOME` first, then PATH. Raises `UsageError` when there is none."""
    return jdk().binary


def jdk(program: str = "Apache Kafka") -> Jdk:
    """The same with its version. `program` names the user of Java in the error."""
    seen = []
    for candidate in _java_candidates():
        version = _java_version(candidate)
        if version >= JAVA_AT_LEAST:
            return Jdk(candidate, version)
        seen.append(f"{candidate} is version {version}" if version else f"{candidate} does not run")
    found = "; ".join(seen) or "there is no java on PATH, and JAVA_HOME is not set"
    raise UsageError(
        f"{program} needs a Java runtime of version {JAVA_AT_LEAST} or newer: {found}.",
        f"Install a JDK (Debian: apt-get install openjdk-{JAVA_AT_LEAST}-jdk-headless) or set JAVA_HOME.",
    )


def _java_candidates() -> list[Path]:
    home = os.environ.get("JAVA_HOME")
    places = [Path(home) / "bin" / "java"] if home else []
    on_path = shutil.which("java")
    return places + ([Path(on_path)] if on_path else [])


@cache
def _java_version(binary: Path) -> int:
    try:
        answer = subprocess.run([binary, "-version"], capture_output=True, text=True, timeout=30, check=False)
    except OSError, subprocess.TimeoutExpired:
        return 0
    match = re.search(r'version "(?:1\.)?(\d+)', answer.stderr + answer.stdout)
    return int(match[1]) if match else 0


def performance_flags(default: Sequence[str]) -> list[str]:
    """The flags in KAFKA_JVM_PERFORMANCE_OPTS, which Apache's scripts give to brokers and tools alike."""
    return shlex.split(os.environ.get("KAFKA_JVM_PERFORMANCE_OPTS", "")) or list(default)


def heap_size(text: str) -> str:
    """Return the size of --heap as the JVM takes it: '2GiB' becomes '2048m'. Raises UsageError."""
    if re.fullmatch(r"[1-9][0-9]*[kKmMgG]?", text):
        return text
    size = size_bytes(text)
    if size is None or not 1 << 20 <= size < 1 << 60:
        raise UsageError(f"--heap {text} is not a size", "give a JVM heap size such as 512m or 2GiB")
    return f"{int(size) >> 20}m"


def java_command(heap: str, jars: Sequence[Path], flags: Sequence[str]) -> list[str]:
    """How to run Java with these jars, up to the name of the class."""
    path = os.pathsep.join(str(jar) for jar in jars)
    return [str(java()), f"-Xmx{heap_size(heap)}", "-Djava.awt.headless=true", *flags, "-cp", path]


def java_environment() -> dict[str, str]:
    """The environment for Java. In a locale without UTF-8 it could not open files with non-ASCII names."""
    env = dict(os.environ)
    locale = env.get("LC_ALL") or env.get("LC_CTYPE") or env.get("LANG") or ""
    return env if re.search(r"utf-?8", locale, re.IGNORECASE) else env | {"LC_ALL": "C.UTF-8"}
