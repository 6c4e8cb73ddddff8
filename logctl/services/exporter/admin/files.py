"""The folder that `logctl metrics setup` writes, and the protection of files that the user has edited there.

DIR/
  prometheus.yml            reads the rules and every file of targets
  alerts.yml
  grafana-dashboard.json
  targets/CLUSTER.yml       a file for each cluster
  .logctl-setup.json        the scrape interval, and the SHA-256 of each file as logctl last wrote it
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Mapping
from contextlib import suppress
from hashlib import sha256
from itertools import count
from pathlib import Path
from typing import Final, Literal, NamedTuple

from logctl.common.atomic_write import atomic_write
from logctl.common.errors import Declined, OperationFailed, UsageError
from logctl.common.system.files import open_descriptor
from logctl.services.exporter.admin import prometheus
from logctl.services.exporter.admin.alerts import rules_text
from logctl.services.exporter.admin.grafana import dashboard_text

_MANIFEST: Final = ".logctl-setup.json"

_FileState = Literal["current", "outdated", "edited", "conflicting"]
"""`outdated`: missing, or as logctl wrote it. `conflicting`: edited, while logctl has a newer text for the file."""


class SetupManifest(NamedTuple):
    interval_s: int | None = None
    digests: Mapping[str, str] = {}


def monitoring_files(
    folder: Path, cluster: prometheus.MonitoredCluster, interval_s: int, *, strimzi_labels: bool
) -> dict[str, str]:
    """The text of each file, by its relative path. The logins of the folder's other clusters are kept."""
    targets = prometheus.targets_text(cluster, strimzi_labels=strimzi_labels)
    password_files = prometheus.password_files_in(targets)
    for path in (folder / prometheus.TARGETS_FOLDER).glob("*.yml"):
        if path.stem != cluster.name:
            with suppress(OSError, UnicodeError):
                password_files |= prometheus.password_files_in(path.read_text(encoding="utf-8"))
    return {
        "prometheus.yml": prometheus.configuration_text(interval_s, password_files),
        prometheus.RULES_FILE: rules_text(interval_s),
        "grafana-dashboard.json": dashboard_text(),
        f"{prometheus.TARGETS_FOLDER}/{cluster.name}.yml": targets,
    }


def read_manifest(folder: Path) -> SetupManifest:
    """Empty if the manifest is missing or damaged: every existing file then counts as edited."""
    try:
        document = json.loads((folder / _MANIFEST).read_bytes())
        interval_s, digests = document["interval_s"], document["digests"]
    except OSError, ValueError, KeyError, TypeError, RecursionError:
        return SetupManifest()
    is_valid = type(interval_s) is int and interval_s > 0 and isinstance(digests, dict)
    return SetupManifest(interval_s, digests) if is_valid else SetupManifest()


def write_files(folder: Path, texts: Mapping[str, str], interval_s: int, *, overwrite: bool) -> list[str]:
    """Write the texts by their relative paths, and return a line about each file. An edited file is kept while logctl
    has no newer text for that file. Raises UsageError and Declined before any file is written, and OperationFailed."""
    _refuse_pattern(folder)
    digests = dict(read_manifest(folder).digests)
    try:
        states = {name: _state(folder / name, text, digests.get(name)) for name, text in texts.items()}
        if "conflicting" in states.values() and not overwrite:
            raise _declined(folder, states)
        lines = [_update(folder / name, text, states[name], overwrite) for name, text in texts.items()]
        digests |= {name: _digest(text.encode()) for name, text in texts.items()}
        manifest = SetupManifest(interval_s, digests)
        atomic_write(folder / _MANIFEST, json.dumps(manifest._asdict(), indent=2) + "\n")
    except OSError as error:
        hint = "name a writable folder for the generated Prometheus and Grafana files"
        raise OperationFailed(f"cannot write {error.filename or folder}: {error.strerror}", hint) from None
    return lines


def _refuse_pattern(folder: Path) -> None:
    """Prometheus puts the folder, as its command line has it, before the patterns for rules and targets, unescaped."""
    if found := re.search(r"[*?[\\]", str(folder)):
        raise UsageError(
            f"the path {folder} contains {found[0]}, so Prometheus would read it as a glob pattern and not find the "
            "rule and target files",
            "name a folder without *, ?, [ and \\ in its path; if only a parent folder has one of these characters, "
            "give a relative path that leaves out that parent folder",
        )


def _state(path: Path, text: str, recorded: str | None) -> _FileState:
    try:
        present = _digest(path.read_bytes())
    except FileNotFoundError:
        return "outdated"
    wanted = _digest(text.encode())
    if present == wanted:
        return "current"
    if present == recorded:
        return "outdated"
    return "edited" if wanted == recorded else "conflicting"


def _declined(folder: Path, states: Mapping[str, _FileState]) -> Declined:
    def names(*wanted: _FileState) -> str:
        return ", ".join(name for name, state in states.items() if state in wanted)

    return Declined(
        f"no file was written: folder {folder} has files that were edited, or that logctl did not write: "
        f"{names('conflicting')}",
        f"add --overwrite to back up and replace {names('conflicting', 'edited')}; or name another "
        "folder and merge the differences",
    )


def _update(path: Path, text: str, state: _FileState, overwrite: bool) -> str:
    if state == "current":
        return f"unchanged {path}"
    if state == "edited" and not overwrite:
        return f"kept edited {path}"
    line = f"wrote {path}" if state == "outdated" else f"replaced edited {path}; backup: {_back_up(path)}"
    path.parent.mkdir(parents=True, exist_ok=True)
    atomic_write(path.resolve(), text)
    return line


def _back_up(path: Path) -> Path:
    """Earlier backups stay. The copy has the file's permissions, since a user may have added passwords."""
    names = (path.with_name(f"{path.name}.bak{number if number > 1 else ''}") for number in count(1))
    backup = next(name for name in names if not os.path.lexists(name))
    with open(open_descriptor(backup, os.O_WRONLY | os.O_CREAT | os.O_EXCL, path.stat().st_mode & 0o777), "wb") as file:
        file.write(path.read_bytes())
    return backup


def _digest(content: bytes) -> str:
    return sha256(content).hexdigest()
