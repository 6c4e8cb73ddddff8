"""An export on disk: `registry.json` lists subjects, versions, ids and settings, and names a file for each schema.

A subject's folder is its name in percent-encoding. A digest is added where that would be too long, or equal to another
name on a file system that ignores case. Only the list gives a file its meaning.
"""

from __future__ import annotations

import json
import os
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from hashlib import sha256
from pathlib import Path
from types import MappingProxyType
from typing import Any, Final, NamedTuple
from urllib.parse import quote

from logctl.common.advice import Command
from logctl.common.atomic_write import atomic_write
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.files import json_text
from logctl.common.files.text import read_document_text, read_text, reason
from logctl.common.system.paths import is_file_name
from logctl.schemas.compatibility import LEVELS
from logctl.schemas.registry_client import RegisteredVersion, SchemaSource, check_subject, context_of
from logctl.services.registry.admin.schema_files import EXTENSIONS
from logctl.services.registry.admin.settings import COMPATIBILITY, MODE, MODES

MANIFEST: Final = "registry.json"
_FORMAT_FIELD: Final = "logctl_schema_export"
_FORMAT: Final = 1
_LEFT_OUT: Final = "settings_left_out"
_HIGHEST_IDS: Final = "highest_ids"
_NAME_CHARACTERS_MAX: Final = 120

OwnSettings = Mapping[str, str | None]


def _export_hint() -> str:
    return f"{Command('schema export DIR')} exports the registry's schemas to a folder"


class ExportedSubject(NamedTuple):
    """`versions`: oldest first, including the soft-`deleted`."""

    name: str
    settings: OwnSettings
    versions: Sequence[RegisteredVersion]
    deleted: frozenset[int]


class RegistryExport(NamedTuple):
    """`settings`: of the whole registry; None in an export of some subjects. `left_out`: the source's other settings,
    each with its owners. `highest_ids`: by context, the highest id that the source has given, where that is known."""

    subjects: Sequence[ExportedSubject]
    settings: OwnSettings
    left_out: Mapping[str, Sequence[str]] = MappingProxyType({})
    highest_ids: Mapping[str, int] = MappingProxyType({})

    def digest(self) -> str:
        digest = sha256(repr(self.settings).encode())
        for subject in self.subjects:
            digest.update(repr(subject._replace(deleted=frozenset())).encode() + repr(sorted(subject.deleted)).encode())
        return digest.hexdigest()[:16]


def folder_names(subjects: Iterable[str]) -> dict[str, str]:
    encoded = {subject: _encoded(subject) for subject in subjects}
    uses = Counter(name.lower() for name in encoded.values())
    return {
        subject: name
        if uses[name.lower()] == 1 and len(name) <= _NAME_CHARACTERS_MAX
        else f"{name[:_NAME_CHARACTERS_MAX]}~{sha256(subject.encode()).hexdigest()[:16]}"
        for subject, name in encoded.items()
    }


def _encoded(subject: str) -> str:
    name = quote(subject, safe="").replace("~", "%7E")
    name = f"{name[:-1]}%2E" if name.endswith(".") else name
    return f"%{ord(name[0]):02X}{name[1:]}" if name[0] in ".-" or not is_file_name(name) else name


# -- writing -----------------------------------------------------------------------------------------------------------


def earlier_files(folder: Path) -> set[str]:
    """The schema files of the export in the folder. Raises UsageError if the folder has other content instead."""
    if folder.exists() and not folder.is_dir():
        raise UsageError(f"{folder} is not a folder")
    if not (folder / MANIFEST).exists():
        if folder.exists() and any(folder.iterdir()):
            raise UsageError(
                f"the folder {folder} is not empty, and holds no earlier schema export",
                "export the schemas to a new or empty folder",
            )
        return set()
    try:
        return {
            str(entry["file"]) for subject in _manifest(folder).get("subjects", ()) for entry in subject["versions"]
        }
    except KeyError, TypeError:
        message = f"the manifest {folder / MANIFEST} of the earlier schema export is damaged"
        raise UsageError(message, "export the schemas to a new or empty folder") from None


def write_export(folder: Path, export: RegistryExport) -> Iterator[ExportedSubject]:
    """Replace an earlier export, yielding each subject that is written. The list is written last."""
    obsolete, names = earlier_files(folder), folder_names(subject.name for subject in export.subjects)
    manifest: dict[str, Any] = {_FORMAT_FIELD: _FORMAT}
    try:
        if not (folder / MANIFEST).exists():
            _write(folder / MANIFEST, json.dumps(manifest))
        optional = {_LEFT_OUT: export.left_out, _HIGHEST_IDS: export.highest_ids}
        manifest |= {**export.settings, **{name: value for name, value in optional.items() if value}, "subjects": []}
        for subject in export.subjects:
            entries = [_write_version(folder, names[subject.name], subject, entry) for entry in subject.versions]
            manifest["subjects"].append({"name": subject.name, **subject.settings, "versions": entries})
            obsolete.difference_update(entry["file"] for entry in entries)
            yield subject
        _write(folder / MANIFEST, json.dumps(manifest, indent=2) + "\n")
        for file in obsolete:
            _remove(folder, file)
    except OSError as error:
        raise OperationFailed(f"cannot write the schema export: {error.filename or folder}: {reason(error)}") from None


def _write_version(folder: Path, name: str, subject: ExportedSubject, entry: RegisteredVersion) -> dict[str, Any]:
    body = entry.source.body()
    file = f"subjects/{name}/{entry.version}{EXTENSIONS.get(entry.source.schema_type, '.txt')}"
    _write(_inside(folder, file), body.pop("schema"))
    return {"version": entry.version, "id": entry.id, "deleted": entry.version in subject.deleted, "file": file, **body}


def _write(path: Path, text: str) -> None:
    data = text.encode("utf-8", "backslashreplace")
    if path.is_file() and path.stat().st_size == len(data) and path.read_bytes() == data:
        return
    path.parent.mkdir(parents=True, exist_ok=True)
    atomic_write(path, data)


def _remove(folder: Path, file: str) -> None:
    if file.startswith("subjects/"):
        path = _inside(folder, file)
        path.unlink(missing_ok=True)
        with suppress(OSError):  # it has further versions
            path.parent.rmdir()


def _inside(folder: Path, file: str) -> Path:
    """`folder` is a real path. An export from elsewhere must not make logctl send, replace or remove other files."""
    path = Path(os.path.realpath(folder / file))
    if not path.is_relative_to(folder):
        raise UsageError(
            f"{folder / MANIFEST}: the file {file} lies outside the export folder",
            f"correct the schema file's path in {MANIFEST}, or export the schemas again",
        )
    return path


# -- reading -----------------------------------------------------------------------------------------------------------


def export_path(directory: str) -> Path:
    """The real path of the folder, which may be named by its list."""
    path = Path(os.path.realpath(os.path.expanduser(directory)))
    return path.parent if path.name == MANIFEST and path.is_file() else path


def read_export(folder: Path) -> RegistryExport:
    """Raises UsageError."""
    manifest, where = _manifest(folder), str(folder / MANIFEST)
    if "subjects" not in manifest:
        raise UsageError(
            f"the schema export in {folder} is incomplete",
            f"run {Command('schema export')} again to get a complete export",
        )
    subjects: dict[str, ExportedSubject] = {}
    position = ""
    try:
        settings = _settings(manifest)
        left_out = {name: list(map(str, owners)) for name, owners in manifest.get(_LEFT_OUT, {}).items()}
        highest_ids = _highest_ids(manifest.get(_HIGHEST_IDS, {}))
        for index, fields in enumerate(manifest["subjects"]):
            position = f"subjects[{index}]: "
            subject = _subject(folder, fields)
            if subjects.setdefault(subject.name, subject) is not subject:
                raise ValueError(f"the subject {subject.name} is listed twice")
    except (AttributeError, KeyError, TypeError, ValueError) as error:
        problem = f"the field {error} is missing" if isinstance(error, KeyError) else str(error)
        raise UsageError(f"{where}: {position}{problem}", _export_hint()) from None
    return RegistryExport(list(subjects.values()), settings, left_out, highest_ids)


def _highest_ids(ids: Mapping[str, Any]) -> Mapping[str, int]:
    for context, schema_id in ids.items():
        if context != context_of(context) or type(schema_id) is not int or not 0 <= schema_id < 2**31:
            raise ValueError(f"{_HIGHEST_IDS}: {context!r}: {schema_id!r} is not a context with a schema id")
    return ids


def _manifest(folder: Path) -> dict[str, Any]:
    path = str(folder / MANIFEST)
    if not os.path.isfile(path):
        raise UsageError(f"{folder} is not a schema export: it has no {MANIFEST}", _export_hint())
    manifest = json_text.parse(read_document_text(path), path, _export_hint())
    if not isinstance(manifest, dict) or manifest.get(_FORMAT_FIELD) != _FORMAT:
        raise UsageError(f"{path} is not the manifest of a schema export in format version {_FORMAT}", _export_hint())
    return manifest


def _settings(fields: Mapping[str, Any]) -> OwnSettings:
    for name, allowed in ((COMPATIBILITY, LEVELS), (MODE, MODES)):
        if fields.get(name) not in (None, *allowed):
            raise ValueError(f"{name}: {fields[name]!r} is not one of {', '.join(allowed)}")
    return {COMPATIBILITY: fields.get(COMPATIBILITY), MODE: fields.get(MODE)}


def _subject(folder: Path, fields: Mapping[str, Any]) -> ExportedSubject:
    name = _typed(fields, "name", str)
    check_subject(name)
    versions: dict[int, RegisteredVersion] = {}
    for entry in fields["versions"]:
        version, schema_id = _typed(entry, "version", int), _typed(entry, "id", int)
        if version < 1 or schema_id < 0 or version in versions:
            raise ValueError(
                f"version {version} with schema id {schema_id} is invalid: a version must be 1 or more and listed "
                "once, and a schema id must not be negative"
            )
        text = read_text(str(_inside(folder, _typed(entry, "file", str))))
        versions[version] = RegisteredVersion(
            name, version, schema_id, SchemaSource.from_body({**entry, "schema": text})
        )
    deleted = frozenset(entry["version"] for entry in fields["versions"] if _typed(entry, "deleted", bool))
    return ExportedSubject(name, _settings(fields), [versions[version] for version in sorted(versions)], deleted)


def _typed(fields: Mapping[str, Any], name: str, kind: type) -> Any:
    if type(fields[name]) is not kind:
        expected = {str: "a string", int: "a whole number", bool: "true or false"}[kind]
        raise ValueError(f"{name}: {fields[name]!r} is not {expected}")
    return fields[name]
