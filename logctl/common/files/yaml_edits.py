"""Changes values in a YAML text that people keep by hand. Comments, order, quotes and indentation stay."""

from __future__ import annotations

import difflib
import io
import sys
from collections.abc import Mapping
from typing import Any

from ruamel.yaml import YAML
from ruamel.yaml.error import YAMLError
from ruamel.yaml.util import load_yaml_guess_indent


def with_changes(text: str, before: Mapping[str, Any], after: Mapping[str, Any]) -> str:
    """Return the text of a mapping with the differences between `before` and `after`. Raises ValueError."""
    yaml, output = YAML(), io.StringIO()
    yaml.preserve_quotes, yaml.width = True, sys.maxsize
    yaml.explicit_start = "---" in text.splitlines()
    try:
        document = yaml.load(text)
        _, indent, dash_offset = load_yaml_guess_indent(text)  # older versions of the library take no loader
        yaml.indent(mapping=_mapping_indent(text), sequence=indent or 2, offset=dash_offset or 0)
        if document is None:
            yaml.explicit_start = False
            output.write(text if text.endswith("\n") or not text else f"{text}\n")
            document, before = {}, {}
        _change(document, before, after)
        yaml.dump(document, output)
    except YAMLError as error:
        raise ValueError(str(error)) from None
    return "\n".join([*_with_comments_in_place(text.splitlines(), output.getvalue().splitlines()), ""])


def _change(node: Any, before: Mapping[str, Any], after: Mapping[str, Any]) -> None:
    for key in [key for key in node if str(key) in before and str(key) not in after]:
        del node[key]
    written_as = {str(key): key for key in node}
    for name, value in after.items():
        key, old = written_as.get(name, name), before.get(name)
        if value == old:
            continue
        if isinstance(value, Mapping) and isinstance(old, Mapping) and isinstance(node.get(key), dict):
            _change(node[key], old, value)
        else:
            node[key] = value


def _mapping_indent(text: str) -> int:
    keys = (line for line in text.splitlines() if line.startswith(" ") and not line.lstrip().startswith(("#", "-")))
    return next(filter(None, (_indent(line) for line in keys if line.strip())), 2)


def _indent(line: str) -> int:
    return len(line) - len(line.lstrip())


def _is_remark(line: str) -> bool:
    return line.lstrip().startswith("#") or not line.strip()


def _with_comments_in_place(old: list[str], new: list[str]) -> list[str]:
    """Keep each comment directly above its entry. The library attaches a comment to the value before it, and so would
    delete the comment with that value, or add entries below the comment."""
    lines: list[str] = []
    for kind, old_start, old_end, new_start, new_end in difflib.SequenceMatcher(None, old, new, False).get_opcodes():
        added, removed = new[new_start:new_end], old[old_start:old_end]
        remarks: list[str] = []
        if kind == "insert" and old_start < len(old):
            while lines and _is_remark(lines[-1]):
                remarks.insert(0, lines.pop())
        elif kind != "equal" and not (added and _is_remark(added[-1])):
            while removed and _is_remark(removed[-1]):
                remarks.insert(0, removed.pop())
        lines += [*added, *remarks]
    return lines
