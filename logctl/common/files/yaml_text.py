"""YAML, and so JSON, as a tree of nodes, each with its line. Scalars are not interpreted: they are the text that was
written, so that `no`, `0x10` and `1_000` are not turned into something else. Merge keys (`<<: *name`) are resolved.
"""

from __future__ import annotations

import math
import re
from collections.abc import Iterable
from typing import Any, Final

from logctl.common.errors import UsageError
from logctl.common.files.json_text import GivenFloat

_MERGE: Final = "tag:yaml.org,2002:merge"
_DEPTH_MAX: Final = 100
_ALIASED_NODES_MAX: Final = 1_000_000
_PAIR: Final = re.compile(r"(?<!\\)\\u(d[89ab][0-9a-f]{2})\\u(d[c-f][0-9a-f]{2})", re.IGNORECASE)


def compose(text: str, source: str, hint: str = "") -> list[Any]:
    """The root nodes of the documents in a text that came from `source`. Raises UsageError that names the line."""
    import yaml

    loader: Any = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    try:
        converted = _yaml_from_json(text)
        _check_extent(yaml.parse(converted, loader), source)
        roots = [node for node in yaml.compose_all(converted, loader) if node is not None]
        for root in roots if "<<" in text else ():
            _merge_keys(root, source)
        return roots
    except yaml.MarkedYAMLError as error:
        mark = error.problem_mark or error.context_mark
        line = f":{mark.line + 1}" if mark else ""
        cause = f"{error.problem or error.context}{_unseen(text, mark.line) if mark else ''}"
        raise UsageError(f"{source}{line}: the text is not YAML: {cause}", hint) from None
    except yaml.reader.ReaderError as error:
        line = f":{text.count(chr(10), 0, error.position) + 1}"
        raise UsageError(f"{source}{line}: the text is not YAML: {error.reason}", hint) from None
    except yaml.YAMLError as error:
        raise UsageError(f"{source}: the text is not YAML: {str(error).splitlines()[0]}", hint) from None
    except RecursionError:
        raise UsageError(f"{source}: the YAML document is nested too deeply", hint) from None


def _check_extent(events: Iterable[Any], source: str) -> None:
    """Raises UsageError for nesting that would overflow libyaml's stack, and for aliases that unfold without bound."""
    import yaml

    sizes: dict[str | None, float] = {}
    begun: list[tuple[str | None, float]] = []
    aliased = 0.0
    for written, event in enumerate(events):
        if isinstance(event, yaml.CollectionStartEvent):
            begun.append((event.anchor, written + aliased))
            sizes[event.anchor] = math.inf  # for an alias inside its own anchor
        elif isinstance(event, yaml.CollectionEndEvent):
            anchor, before = begun.pop()
            sizes[anchor] = written + aliased - before
        elif isinstance(event, yaml.AliasEvent):
            aliased += sizes.get(event.anchor, 1)
        if len(begun) > _DEPTH_MAX:
            raise UsageError(
                f"{source}: the YAML document is nested too deeply",
                f"use at most {_DEPTH_MAX} levels of nesting in the YAML document",
            )
        if aliased > _ALIASED_NODES_MAX:
            raise UsageError(
                f"{source}: an alias (*name) expands this file to over {_ALIASED_NODES_MAX:,} values",
                "use fewer YAML aliases, or avoid aliases of values that contain other aliases",
            )


def _merge_keys(node: Any, source: str) -> None:
    """Replace each `<<` by the fields that it names. A mapping's own fields win, then those merged first. PyYAML's
    merging would hide a field that is given twice."""
    if node.id == "sequence":
        for item in node.value:
            _merge_keys(item, source)
    if node.id != "mapping":
        return
    pairs = [(key, value) for key, value in node.value if key.tag != _MERGE]
    names = {str(key.value) for key, _ in pairs}
    for key, value in node.value:
        _merge_keys(value, source)
        if key.tag != _MERGE:
            continue
        for merged in value.value if value.id == "sequence" else [value]:
            if merged.id != "mapping":
                raise UsageError(
                    f"{source}:{key.start_mark.line + 1}: the merge key << needs a mapping or a list of mappings"
                )
            pairs += [pair for pair in merged.value if str(pair[0].value) not in names]
            names.update(str(name.value) for name, _ in merged.value)
    node.value = pairs


def _unseen(text: str, index: int) -> str:
    """What may be wrong with a line and cannot be seen in it. A parser often notices in the line after it."""
    if _is_json(text):
        return ""
    for line in reversed(text.split("\n")[max(0, index - 1) : index + 1]):
        if "\t" in line[: len(line) - len(line.lstrip())]:
            return " (the line is indented with a tab; YAML allows only spaces)"
        if "\xa0" in line:
            return " (the line contains a no-break space, which YAML does not treat as a space)"
    return ""


def load(text: str, source: str, hint: str = "") -> Any:
    """The one document in a text as plain values. Raises UsageError, also for a name that is given twice."""
    from yaml.constructor import ConstructorError, SafeConstructor

    class Constructor(SafeConstructor):
        """The safe one, which does not lose the first of two values."""

        def construct_mapping(self, node: Any, deep: bool = False) -> dict[Any, Any]:
            names: set[str] = set()
            for key, _ in node.value:
                if str(key.value) in names:
                    raise ConstructorError(None, None, f"the field {key.value!r} is given twice", key.start_mark)
                names.add(str(key.value))
            return dict(super().construct_mapping(node, deep))

        def given_float(self, node: Any) -> float:
            return GivenFloat(node.value.replace("_", "").replace(".inf", "inf").replace(".nan", "nan"))

        yaml_constructors = SafeConstructor.yaml_constructors | {"tag:yaml.org,2002:float": given_float}

    documents = compose(text, source, hint)
    if len(documents) > 1:
        raise UsageError(f"{source}: the file has {len(documents)} YAML documents, but only one is allowed", hint)
    try:
        return Constructor().construct_document(documents[0]) if documents else None
    except (ConstructorError, ValueError, TypeError) as error:
        mark = getattr(error, "problem_mark", None)
        line = f":{mark.line + 1}" if mark else ""
        raise UsageError(f"{source}{line}: {getattr(error, 'problem', None) or error}", hint) from None


def _yaml_from_json(text: str) -> str:
    """JSON writes a character beyond the first plane as two escapes, which YAML does not have."""
    if not _is_json(text):
        return text
    return _PAIR.sub(lambda pair: bytes.fromhex(pair[1] + pair[2]).decode("utf-16-be"), text)


def _is_json(text: str) -> bool:
    return text.lstrip().startswith(("{", "["))
