"""Resolves the names in a Protobuf file that was read from text.

As in Confluent's registry, a name is also found in a reference or a built-in file that the text does not import.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from functools import cache
from graphlib import CycleError, TopologicalSorter
from typing import NamedTuple

from google.protobuf.descriptor_pb2 import FieldDescriptorProto, FileDescriptorProto

from logctl.schemas.protobuf.built_in import BUILT_IN_FILES, CONFLUENT_SOURCES, OPTIONS_FILE, google_file
from logctl.schemas.protobuf.descriptors import package_scope, scopes_of
from logctl.schemas.protobuf.grammar import TypeUse, WrittenFile, read_file
from logctl.schemas.protobuf.interpreter import OptionInterpreter
from logctl.schemas.schema import InvalidSchema, shortened

_Field = FieldDescriptorProto
_EXTENSION = 0
"""The kind of a symbol that is no type."""


class LinkedFile(NamedTuple):
    """`files`: the imported files, each after its own imports, and last the text's own file. The imports of that file
    are the `written_imports` of the text, followed by those that the text needs and lacks. `implied`: the full names
    of the messages that map fields and groups imply."""

    files: list[FileDescriptorProto]
    written_imports: int
    implied: frozenset[str]
    warnings: list[str]


def link(text: str, references: Mapping[str, FileDescriptorProto]) -> LinkedFile:
    """`references`: the direct and indirect references by name. Raises InvalidSchema."""
    return _Linker(read_file(text), references).link()


def own_name(file: FileDescriptorProto, references: Collection[str]) -> str:
    """Returns the name of a schema's own file, which is Confluent's unless an import has it."""
    name = "default"
    while name in references or name in file.dependency:
        name += "_"
    return name


def with_imports(names: Iterable[str], references: Mapping[str, FileDescriptorProto]) -> list[FileDescriptorProto]:
    """Returns the files and all that they import, each after its own imports. Unknown names are left out."""
    files: dict[str, FileDescriptorProto] = {}
    pending = list(names)
    for name in pending:
        if name not in files and (file := _file_named(name, references)) is not None:
            files[name] = file
            pending += file.dependency
    try:
        order = list(TopologicalSorter({name: file.dependency for name, file in files.items()}).static_order())
    except CycleError as error:
        raise InvalidSchema(f"the Protobuf imports form a cycle: {shortened(', '.join(error.args[1]), 200)}") from None
    return [files[name] for name in order if name in files]


def _file_named(name: str, references: Mapping[str, FileDescriptorProto]) -> FileDescriptorProto | None:
    if name in references and name != OPTIONS_FILE:
        return references[name]
    return _built_in_file(name) if name in BUILT_IN_FILES else None


@cache
def _built_in_file(name: str) -> FileDescriptorProto:
    file = link(CONFLUENT_SOURCES[name], {}).files[-1] if name in CONFLUENT_SOURCES else google_file(name)
    file.name = name
    return file


class _Linker:
    def __init__(self, written: WrittenFile, references: Mapping[str, FileDescriptorProto]) -> None:
        self.written = written
        self.references = references
        self.file = written.file
        self.file.name = own_name(self.file, references)
        self.package = package_scope(self.file)
        self.missing = [name for name in self.file.dependency if _file_named(name, references) is None]
        self.warnings = [f'the import "{shortened(name)}" is not among the references' for name in self.missing]
        self.visible = dict(_symbols(self.file))
        """The kinds of the symbols that the text may use, by full name."""
        self.imported: set[str] = set()
        self.others: dict[str, str] = {}
        """The files that define symbols and are not imported, by symbol."""
        self.searched: set[str] = set()
        self._import(self.file.dependency)

    def link(self) -> LinkedFile:
        written_imports = len(self.file.dependency)
        for use in self.written.uses:
            self._resolve_type(use)
        interpreter = OptionInterpreter(self.written.options, self._resolve_extension)
        files = [*with_imports(self.file.dependency, self.references), self.file]
        self.warnings += interpreter.apply(files)
        implied = frozenset(self.package + name for name in self.written.implied)
        return LinkedFile(files, written_imports, implied, self.warnings)

    def _import(self, names: Iterable[str]) -> None:
        pending = list(names)
        for name in pending:
            if name not in self.imported and (file := _file_named(name, self.references)) is not None:
                self.imported.add(name)
                for symbol, kind in _symbols(file):
                    self.visible.setdefault(symbol, kind)
                pending += [file.dependency[index] for index in file.public_dependency]

    def _resolve_type(self, use: TypeUse) -> None:
        name = getattr(use.owner, use.attribute)
        full_name = self._resolve(name, use.scope, (_Field.TYPE_MESSAGE, _Field.TYPE_ENUM))
        if full_name is None:
            problem = f'"{shortened(name)}" is not defined'
            if self.missing:
                problem += f", and {self.warnings[0]}; add a schema reference with that name"
            raise self.written.tokens.invalid(problem, use.position)
        setattr(use.owner, use.attribute, full_name)
        if use.attribute == "type_name" and not use.owner.HasField("type"):
            use.owner.type = self.visible[full_name]

    def _resolve_extension(self, name: str, scope: str) -> str | None:
        return self._resolve(name, scope, (_EXTENSION,))

    def _resolve(self, name: str, scope: str, kinds: Collection[int]) -> str | None:
        """Returns the full name, and adds the import that it needs."""
        scope = self.package + scope
        for candidate in _candidates(name, scope):
            if self.visible.get(candidate) in kinds:
                return candidate
        self._search(f"{scope}.{name}".split("."))
        for candidate in _candidates(name, scope):
            if candidate in self.others and candidate not in self.visible:
                source = self.others[candidate]
                self.warnings.append(f'{shortened(candidate[1:])} is used without import "{shortened(source)}"')
                self.file.dependency.append(source)
                self._import([source])
            if self.visible.get(candidate) in kinds:
                return candidate
        return None

    def _search(self, parts: list[str]) -> None:
        """Notes the symbols of the references, and of the built-in files whose package is among `parts`."""
        packages = {"google/protobuf", "google/type", "confluent", "confluent/type"}
        folders = {folder for folder in packages if set(folder.split("/")) <= set(parts)} - self.searched
        names = [] if self.searched else list(self.references)
        names += [name for name in sorted(BUILT_IN_FILES) if name.rpartition("/")[0] in folders]
        self.searched |= {"", *folders}
        for file in with_imports(names, self.references):
            for symbol, _ in _symbols(file):
                self.others.setdefault(symbol, file.name)


def _candidates(name: str, scope: str) -> Iterator[str]:
    """The full names that a name may stand for, from the innermost scope outwards."""
    if name.startswith("."):
        yield name
        return
    while scope:
        yield f"{scope}.{name}"
        scope = scope.rpartition(".")[0]
    yield f".{name}"


def _symbols(file: FileDescriptorProto) -> Iterator[tuple[str, int]]:
    for scope, owner in scopes_of(file):
        if owner is not file:
            yield scope, _Field.TYPE_MESSAGE
        yield from ((f"{scope}.{enum.name}", _Field.TYPE_ENUM) for enum in owner.enum_type)
        yield from ((f"{scope}.{extension.name}", _EXTENSION) for extension in owner.extension)
