"""Compiles .proto text to descriptors with the protoc of grpc_tools, in this process.

protoc reads files, so the text and its imports are written to a temporary folder, which is its only include path.
`get_protos` is the one entry that returns errors and does not print them. It returns generated Python, from which the
serialized descriptors are cut as literals; nothing is executed.
"""

from __future__ import annotations

import ast
import os
import re
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from google.protobuf.descriptor_pb2 import FileDescriptorProto
from google.protobuf.message import DecodeError
from grpc_tools import _protoc_compiler

from logctl.common.errors import OperationFailed
from logctl.schemas.protobuf.built_in import BUILT_IN_FILES, OPTIONS_FILE, built_in_source
from logctl.schemas.protobuf.scanner import scan
from logctl.schemas.schema import InvalidSchema, ignoring, shortened

_SERIALIZED = re.compile(rb"^ *DESCRIPTOR = [\w.()]+AddSerializedFile\((b'.*')\)$", re.MULTILINE)
_DEFAULT_SYNTAX = 'syntax = "proto2";\n'
_MAX_FILE_NAME_BYTES = 255


def compile_source(text: str, references: Mapping[str, Any]) -> list[FileDescriptorProto]:
    """The imported files, each after its own imports, and last the text's own file."""
    scanned = scan(text)
    sources = _imported_sources(scanned.imports, references)
    name = "default"
    while any(other.partition("/")[0].lower() == name for other in sources):
        name += "_"
    # Without a syntax statement protoc logs a warning to stderr.
    prefix = "" if scanned.has_syntax else _DEFAULT_SYNTAX
    try:
        generated = _run_protoc(name, sources | {name: prefix + text})
        return [_descriptor_in(code) for _, code in generated]
    except _protoc_compiler.ProtocErrors as errors:
        raise _first_error(errors.errors(), name, prefix.count("\n")) from None
    except DecodeError:
        raise InvalidSchema("the `option` values in the Protobuf schema are nested too deeply") from None


def _imported_sources(imports: dict[str, int], references: Mapping[str, Any]) -> dict[str, str]:
    sources: dict[str, str] = {}
    pending = list(imports.items())
    while pending:
        name, line = pending.pop()
        if name in sources:
            continue
        if not _is_relative_path(name):
            reason = f'the import "{shortened(name)}" must be a relative path without . or ..'
            raise InvalidSchema(reason, where=f"line {line}")
        if name in references and name != OPTIONS_FILE:
            sources[name], inner = references[name].text, references[name].file.dependency
        elif name in BUILT_IN_FILES:
            sources[name], inner = _built_in(name)
        else:
            raise InvalidSchema(
                f'the import "{shortened(name)}" is not among the references; add a schema reference with that name',
                where=f"line {line}",
            )
        pending += [(other, line) for other in inner]
    return sources


@cache
def _built_in(name: str) -> tuple[str, list[str]]:
    source = built_in_source(name)
    return source, list(scan(source).imports)


def _is_relative_path(name: str) -> bool:
    has_plain_parts = not {"", ".", ".."} & set(name.split("/")) and "\\" not in name
    return has_plain_parts and name.isprintable() and len(name.encode()) <= _MAX_FILE_NAME_BYTES


def _run_protoc(name: str, sources: dict[str, str]) -> Any:
    try:
        with TemporaryDirectory(prefix="logctl-protoc-") as folder:
            for file_name, source in sources.items():
                _write(folder, file_name, source)
            with ignoring(_protoc_compiler.ProtocWarning):
                return _protoc_compiler.get_protos(name.encode(), [os.fsencode(folder)])
    except OSError as error:
        hint = "Set TMPDIR to a writable folder with free space."
        raise OperationFailed(f"cannot write the temporary files for protoc: {error}", hint) from None


def _write(folder: str, name: str, source: str) -> None:
    path = Path(folder, os.fsdecode(name.encode()))
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("xb") as file:
            file.write(source.encode())
    except (FileExistsError, NotADirectoryError):
        raise InvalidSchema(
            f'the Protobuf import "{shortened(name)}" collides with the path of another import: '
            "both name the same file, or one uses the other as a folder; rename one import and its schema reference"
        ) from None


def _descriptor_in(code: bytes) -> FileDescriptorProto:
    found = _SERIALIZED.search(code)
    assert found is not None, "protoc generated Python without a serialized descriptor"
    return FileDescriptorProto.FromString(ast.literal_eval(found[1].decode()))


def _first_error(errors: list[Any], name: str, added_lines: int) -> InvalidSchema:
    error = errors[0]
    file_name = error.filename.decode(errors="replace")
    problem = shortened(error.message.decode(errors="replace"), 400)
    if file_name != name:
        return InvalidSchema(f'in the import "{shortened(file_name)}": {problem}')
    where = f"line {error.line + 1 - added_lines}, column {error.column + 1}" if error.line >= 0 else ""
    return InvalidSchema(problem, where=where)
