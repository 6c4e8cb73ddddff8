"""The fields of a playbook's file, each with its place: every complaint begins with FILE:LINE:COLUMN.

What YAML would make of a plain scalar is not left to its older rules, where `no` is false and 12:30 is 750: only true,
false, null and numbers have a meaning; everything else is text. Anchors and aliases are refused, and with them files
that unfold to more than they hold.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from difflib import get_close_matches
from typing import Any, Final, NoReturn

from logctl.admin.expressions.expressions import CelNotInstalled
from logctl.common.durations import parse_duration_s
from logctl.common.errors import UsageError
from logctl.common.files import yaml_text

MANUAL: Final = "see docs/reference/playbooks.md, or run `logctl playbook show NAME` for an example playbook"
_LARGEST: Final = 1_000_000
_DEEPEST: Final = 40
_WHOLE: Final = re.compile(r"[-+]?(0|[1-9][0-9]{0,17})")
_NUMBER: Final = re.compile(r"[-+]?[0-9]+\.[0-9]+(?P<exponent>[eE][-+]?[0-9]+)?")
_WORDS: Final = {"true": True, "false": False, "null": None, "~": None, "": None}


class InvalidPlaybook(UsageError):
    """A file that is no playbook. `faults`: one for each thing that is wrong with it."""

    def __init__(self, faults: Sequence[UsageError]) -> None:
        first = faults[0]
        more = f"; `logctl playbook lint` shows all {len(faults)} errors" if len(faults) > 1 else ""
        super().__init__(f"{first.message}{more}", first.hint)
        self.faults = tuple(faults)


class FaultList:
    """What was found wrong so far: reading goes on behind each, so that all are reported together."""

    def __init__(self) -> None:
        self.faults: list[UsageError] = []

    @contextmanager
    def collecting(self) -> Iterator[None]:
        """A fault inside is kept, and ends only what is inside."""
        try:
            yield
        except InvalidPlaybook, CelNotInstalled:
            raise
        except UsageError as fault:
            self.faults.append(fault)

    def raise_any(self) -> None:
        if self.faults:
            raise InvalidPlaybook(self.faults)


class PlaybookField:
    """A value in the file."""

    __slots__ = ("node", "source")

    def __init__(self, node: yaml_text.YamlNode, source: str) -> None:
        self.node = node
        self.source = source

    @property
    def where(self) -> str:
        return f"{self.source}:{self.node.line}:{self.node.column}"

    def refuse(self, sentence: str, hint: str = MANUAL) -> NoReturn:
        raise UsageError(f"{self.where}: {sentence}", hint)

    @contextmanager
    def locating_errors(self) -> Iterator[None]:
        """Add the field's position to a UsageError that is raised inside."""
        try:
            yield
        except CelNotInstalled as error:
            raise CelNotInstalled(f"{self.where}: {error.message}", error.hint) from None
        except UsageError as error:
            self.refuse(error.message, error.hint)

    def table(self, known: Sequence[str] = (), what: str = "it") -> dict[str, PlaybookField]:
        """Its fields by name. `known`: those that there are, where that is fixed. Raises UsageError for another one,
        and for one that is given twice."""
        if self.node.kind != "mapping":
            self.refuse(f"a mapping of names to values was expected, not {self._shown}")
        found: dict[str, PlaybookField] = {}
        for key, value in self.node.value:
            field = PlaybookField(key, self.source)
            name = field.text()
            if name in found:
                field.refuse(f"the key `{name}` is given twice")
            if known and name not in known:
                near = get_close_matches(name, known, 1)
                field.refuse(f"there is no field {name!r} in {what}", _suggested(near, known))
            found[name] = PlaybookField(value, self.source)
        return found

    def each(self) -> list[PlaybookField]:
        if self.node.kind != "sequence":
            self.refuse(f"a list was expected, not {self._shown}", "begin each item of a YAML list with '- '")
        return [PlaybookField(one, self.source) for one in self.node.value]

    def text(self) -> str:
        """Any scalar as it is written, but not nothing."""
        if self.node.kind != "scalar" or not self.node.value.strip():
            self.refuse(f"a string was expected, not {self._shown}")
        return str(self.node.value)

    def texts(self) -> tuple[str, ...]:
        """A list of texts; one by itself will do."""
        return (self.text(),) if self.node.kind == "scalar" else tuple(one.text() for one in self.each())

    def one_of(self, names: Sequence[str]) -> str:
        if self.text() not in names:
            self.refuse(f"the value {self.text()!r} is not one of {', '.join(names)}", _suggested([], names))
        return self.text()

    def duration_s(self) -> float:
        text = self.text()
        with self.locating_errors():
            return parse_duration_s(text)

    def value(self, *, keeps_digits: bool = False) -> Any:
        """Return text, a number, a boolean, null, or lists and tables of these. With `keeps_digits`, a decimal that
        would print differently as a number, such as the version 1.10, stays text."""
        if self.node.kind == "mapping":
            return {name: field.value(keeps_digits=keeps_digits) for name, field in self.table().items()}
        if self.node.kind == "sequence":
            return [field.value(keeps_digits=keeps_digits) for field in self.each()]
        text = self.node.value
        if self.node.is_text:
            return text
        if text.lower() in _WORDS:
            return _WORDS[text.lower()]
        if _WHOLE.fullmatch(text):
            return int(text)
        if not (number := _NUMBER.fullmatch(text)):
            return text
        return text if keeps_digits and not number["exponent"] and str(float(text)) != text else float(text)

    @property
    def _shown(self) -> str:
        if self.node.kind != "scalar":
            return "a mapping" if self.node.kind == "mapping" else "a list"
        text = self.node.value
        return "nothing" if not text else repr(text if len(text) <= 40 else f"{text[:37]}...")


def _suggested(near: Sequence[str], known: Sequence[str]) -> str:
    return f"did you mean to write `{near[0]}` in the playbook?" if near else f"choose from: {', '.join(known)}"


def root(text: str, source: str) -> PlaybookField:
    """The one document of a file. Raises UsageError."""
    if len(text) > _LARGEST:
        raise UsageError(f"{source}: a playbook may have at most {_LARGEST} characters, and this file has {len(text)}")
    documents = yaml_text.compose(text, source, MANUAL)
    if len(documents) != 1:
        raise UsageError(f"{source}: expected one YAML document, found {len(documents)}", MANUAL)
    _refuse_aliases(PlaybookField(documents[0], source), set(), 0)
    return PlaybookField(documents[0], source)


def _refuse_aliases(field: PlaybookField, seen: set[int], depth: int) -> None:
    if id(field.node) in seen:
        field.refuse("playbooks do not support YAML aliases (*name)", "replace the YAML alias with its value")
    if depth > _DEEPEST:
        field.refuse(f"the YAML is nested more than {_DEEPEST} levels deep")
    seen.add(id(field.node))
    if field.node.kind == "scalar":
        return
    for one in field.node.value:
        for node in one if isinstance(one, tuple) else (one,):
            _refuse_aliases(PlaybookField(node, field.source), seen, depth + 1)
