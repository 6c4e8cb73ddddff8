"""YAML, and so JSON, as a tree of nodes, each with its line. Scalars are not interpreted: they are the text that was
written, so that `no`, `0x10` and `1_000` are not turned into something else. Merge keys (`<<: *name`) are resolved.
Tags are refused, except those that only state a value's type, such as `!!str`.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, Final

from logctl.common.errors import UsageError
from logctl.common.files.json_text import GivenFloat
from logctl.common.files.sizes import VALUES_MAX, too_many_values

_STANDARD: Final = "tag:yaml.org,2002:"
_TYPES: Final = {"scalar": "str int float bool null timestamp merge", "sequence": "seq", "mapping": "map"}
_NULLS: Final = ("", "~", "null", "Null", "NULL")
_DEPTH_MAX: Final = 100
_ALIASED_NODES_MAX: Final = 1_000_000
_ENTRIES_MAX: Final = 500_000
_SHARED_TEXTS_MAX: Final = 10_000
_PAIR: Final = re.compile(r"(?<!\\)\\u(d[89ab][0-9a-f]{2})\\u(d[c-f][0-9a-f]{2})", re.IGNORECASE)
_JSON_START: Final = re.compile(r"\s*[{\[]")


class YamlNode:
    """A value and its position, counted from 1. It takes a fifth of the memory of PyYAML's nodes.

    `kind`: 'scalar', 'sequence' or 'mapping'. `value`: the text, the nodes, or pairs of nodes. `is_text`: quotes, a
    block style or `!!str` make the scalar a string whatever it looks like.
    """

    __slots__ = ("column", "is_text", "kind", "line", "value")

    def __init__(self, kind: str, value: Any, line: int, column: int, is_text: bool = False) -> None:
        self.kind = kind
        self.value = value
        self.line = line
        self.column = column
        self.is_text = is_text

    @property
    def is_null(self) -> bool:
        return not self.is_text and self.value in _NULLS

    @property
    def text(self) -> str:
        """Return a scalar as it is written, and '' for null, a list or a mapping."""
        return self.value if self.kind == "scalar" and (self.is_text or self.value not in _NULLS) else ""


def compose(text: str, source: str, hint: str = "") -> list[YamlNode]:
    """Return the root nodes of the documents in a text from `source`. Raises UsageError that names the line."""
    import yaml

    loader: Any = yaml.CSafeLoader
    try:
        return _Composer(loader(_Pieces(_yaml_from_json(text))).get_event, source).documents()
    except yaml.MarkedYAMLError as error:
        mark = error.problem_mark or error.context_mark
        place = f"{source}:{mark.line + 1}" if mark else source
        if re.search(r"\btag\b", f"{error.context} {error.problem}"):
            raise _refused_tag(place) from None
        cause = f"{error.problem or error.context}{_unseen(text, mark.line) if mark else ''}"
        raise UsageError(f"{place}: the text is not YAML: {cause}", hint) from None
    except yaml.reader.ReaderError as error:
        line = text.encode(errors="replace").count(b"\n", 0, error.position) + 1
        raise UsageError(f"{source}:{line}: the text is not YAML: {error.reason}", hint) from None


class _Pieces:
    """A text as a stream, which libyaml reads without a copy of the whole."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._position = 0

    def read(self, size: int) -> str:
        self._position += size
        return self._text[self._position - size : self._position]


def _refused_tag(place: str) -> UsageError:
    """Return the refusal. It does not quote the tag, which may be a password."""
    return UsageError(
        f"{place}: a value that begins with ! is a YAML tag, which logctl does not support",
        "quote the value; to take a secret from an environment variable, write env:NAME",
    )


class _Composer:
    """Builds the nodes from the parser's events, and stops at the first value beyond a limit."""

    def __init__(self, next_event: Callable[[], Any], source: str) -> None:
        self._next_event = next_event
        self._source = source
        self._anchors: dict[str, tuple[YamlNode, int]] = {}
        self._texts: dict[str, str] = {}
        self._written = self._aliased = self._line = 0

    def documents(self) -> list[YamlNode]:
        roots = []
        while (event := self._next_event()) is not None:
            if type(event).__name__ == "DocumentStartEvent":
                self._anchors.clear()
                roots.append(self._node(self._next_event(), 1))
        return roots

    def _node(self, event: Any, depth: int) -> YamlNode:
        name, mark, before = type(event).__name__, event.start_mark, self._written + self._aliased
        if mark.line + 1 != self._line:  # the nodes of a line share its number
            self._line = mark.line + 1
        if before >= VALUES_MAX:
            raise too_many_values(self._source)
        if name == "AliasEvent":
            return self._alias(event.anchor)
        self._written += 1
        if name == "ScalarEvent":
            text = self._texts.get(event.value, event.value)
            if len(self._texts) < _SHARED_TEXTS_MAX:
                self._texts[text] = text
            node = YamlNode("scalar", text, self._line, mark.column + 1, bool(event.style))
        else:
            node = YamlNode("mapping" if name == "MappingStartEvent" else "sequence", [], self._line, mark.column + 1)
        if event.tag is not None:
            self._apply_tag(node, event.tag)
        if name != "ScalarEvent":
            self._fill(node, depth)
        if event.anchor is not None:
            self._anchor(event.anchor, node, self._written + self._aliased - before)
        return node

    def _apply_tag(self, node: YamlNode, tag: str) -> None:
        if tag == "!" and node.is_text:  # as Ruby wrote quoted strings
            return
        if tag not in (_STANDARD + name for name in _TYPES[node.kind].split()):
            raise _refused_tag(f"{self._source}:{node.line}")
        node.is_text = tag == f"{_STANDARD}str"
        if tag == f"{_STANDARD}null" and not node.is_null:  # the value would be lost
            raise _refused_tag(f"{self._source}:{node.line}")

    def _fill(self, node: YamlNode, depth: int) -> None:
        """Add the entries of a list or mapping."""
        if depth > _DEPTH_MAX:
            raise UsageError(
                f"{self._source}: the YAML document is nested too deeply",
                f"use at most {_DEPTH_MAX} levels of nesting in the YAML document",
            )
        is_mapping, has_merges = node.kind == "mapping", False
        while type(event := self._next_event()).__name__ not in {"MappingEndEvent", "SequenceEndEvent"}:
            if len(node.value) == _ENTRIES_MAX:
                raise too_many_values(f"{self._source}:{node.line}: the list or mapping", _ENTRIES_MAX)
            entry = self._node(event, depth + 1)
            node.value.append((entry, self._node(self._next_event(), depth + 1)) if is_mapping else entry)
            has_merges = has_merges or (is_mapping and _is_merge_key(entry))
        if has_merges:
            node.value = _merged(node.value, self._source)

    def _anchor(self, name: str, node: YamlNode, values: int) -> None:
        if node.value == "" and not node.is_text:
            raise UsageError(
                f"{self._source}:{node.line}: a value that begins with & is a YAML anchor, and no value follows it",
                "quote the value",
            )
        if len(self._anchors) == _ENTRIES_MAX:
            raise UsageError(f"{self._source}: the YAML document has more than {_ENTRIES_MAX:,} anchors (&name)")
        self._anchors[name] = node, values

    def _alias(self, name: str) -> YamlNode:
        if name not in self._anchors:
            raise UsageError(
                f"{self._source}:{self._line}: a value that begins with * is a YAML alias, and names no earlier value",
                "quote the value, or mark an earlier value with the anchor (&name)",
            )
        node, values = self._anchors[name]
        self._aliased += values
        if self._aliased > _ALIASED_NODES_MAX:
            raise UsageError(
                f"{self._source}: an alias (*name) expands this file to over {_ALIASED_NODES_MAX:,} values",
                "use fewer YAML aliases, or avoid aliases of values that contain other aliases",
            )
        return node


def _is_merge_key(node: YamlNode) -> bool:
    return node.value == "<<" and not node.is_text


def _merged(written: list[tuple[YamlNode, YamlNode]], source: str) -> list[tuple[YamlNode, YamlNode]]:
    """Return a mapping's pairs with each `<<` replaced by the fields that it names. The mapping's own fields win, then
    those merged first."""
    pairs = [(key, value) for key, value in written if not _is_merge_key(key)]
    names = {str(key.value) for key, _ in pairs}
    for key, value in written:
        if not _is_merge_key(key):
            continue
        for merged in value.value if value.kind == "sequence" else [value]:
            if merged.kind != "mapping":
                raise UsageError(f"{source}:{key.line}: the merge key << needs a mapping or a list of mappings")
            pairs += [pair for pair in merged.value if str(pair[0].value) not in names]
            names.update(str(name.value) for name, _ in merged.value)
    return pairs


def _unseen(text: str, index: int) -> str:
    """What may be wrong with a line, where the parser's words hide it. The parser may notice a line later."""
    if _is_json(text):
        return ""
    for line in reversed(text.split("\n", min(index + 1, VALUES_MAX))[max(0, index - 1) : index + 1]):
        if "\t" in line[: len(line) - len(line.lstrip())]:
            return " (the line is indented with a tab; YAML allows only spaces)"
        if line.startswith("```"):
            return " (the line is the fence of a Markdown block; remove both fences)"
        if "\xa0" in line:
            return " (the line contains a no-break space, which YAML does not treat as a space)"
    return ""


def load(text: str, source: str, hint: str = "") -> Any:
    """Return the one document of a text as plain values. Raises UsageError, also for a name that is given twice."""
    import yaml

    types = yaml.SafeLoader("")

    def plain(node: YamlNode) -> Any:
        if node.kind == "sequence":
            return [plain(entry) for entry in node.value]
        if node.kind == "mapping":
            fields = {}
            for key, value in node.value:
                if key.kind != "scalar":
                    raise UsageError(f"{source}:{key.line}: a field's name must be a string", hint)
                if (name := plain(key)) in fields:
                    raise UsageError(f"{source}:{key.line}: the field {key.value!r} is given twice", hint)
                fields[name] = plain(value)
            return fields
        tag = types.resolve(yaml.ScalarNode, node.value, (not node.is_text, False))
        try:
            if tag == f"{_STANDARD}float":
                return GivenFloat(node.value.replace("_", "").replace(".inf", "inf").replace(".nan", "nan"))
            construct = types.yaml_constructors.get(tag)
            return construct(types, yaml.ScalarNode(tag, node.value)) if construct else node.value
        except ValueError as error:
            raise UsageError(f"{source}:{node.line}: {error}", hint) from None

    documents = compose(text, source, hint)
    if len(documents) > 1:
        raise UsageError(f"{source}: the file has {len(documents)} YAML documents, but only one is allowed", hint)
    return plain(documents[0]) if documents else None


def _yaml_from_json(text: str) -> str:
    """JSON writes a character beyond the first plane as two escapes, which YAML does not have."""
    if not _is_json(text):
        return text
    return _PAIR.sub(lambda pair: bytes.fromhex(pair[1] + pair[2]).decode("utf-16-be"), text)


def _is_json(text: str) -> bool:
    return _JSON_START.match(text) is not None
