"""The entries of playbook runs in a shared journal: what is published of them, and which are admitted.

Free text stays on the author's machine, because it may hold a path, a record or the output of a command. That includes
the playbook itself, errors and the titles of steps. Of values only numbers, booleans, times and plain names are
published.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Mapping
from hashlib import sha256
from typing import Any, Final

from logctl.security.secrets import HIDDEN, looks_secret

_ENVELOPE: Final = ("id", "serial", "at", "event", "foreign")
_AUTHOR: Final = {"by": str, "pid": int}
_PLAYBOOK: Final = {"digest": str, "parameters": dict, "parameters_digest": str}
_FIELDS: Final[Mapping[str, Mapping[str, type]]] = {
    "playbook": {**_AUTHOR, **_PLAYBOOK, "name": str, "cluster_id": str},
    "playbook-resumed": _AUTHOR,
    "playbook-rollback": _AUTHOR,
    "playbook-items": {"key": str, "items": list},
    "playbook-unplanned": {"key": str},
    "playbook-step": {
        "key": str, "kind": str, "undo": str, "state": str, "started": bool, "attempt": int, "value": object,
    },
    "playbook-ended": {"outcome": str},
}  # fmt: skip
_PLAIN: Final = re.compile(r"[\w.*,-]{0,249}|\d{4}-\d\d-\d\dT[\d:.Z+-]{5,24}", re.ASCII)
_PATTERNS: Final = {
    "name": re.compile(r"[a-z0-9][a-z0-9-]{0,248}"),
    "key": re.compile(r"\d[\w.*,:=#-]{0,2000}", re.ASCII),
    "kind": re.compile(r"[a-z -]{0,60}"),
    "state": re.compile("begun|done|skipped|failed|taken back|stays"),
    "outcome": re.compile("done|failed|interrupted|undone|partly undone"),
}
_LOOP_KEY: Final = re.compile(r"([^=]*=)(.*?)((?:\.\d+)(?:\.undo\.\d+)*)", re.DOTALL)
_MAX_DEPTH: Final = 6
_MAX_TEXT: Final = 2048
_RESULTS: Final = (None, True, {"changed": True}, {"changed": False})


def text_digest(text: str) -> str:
    return sha256(text.encode(errors="replace")).hexdigest()


def parameters_digest(parameters: Mapping[str, Any]) -> str:
    """Return a digest of a run's parameters, to which secrets do not contribute."""
    kept = {name: value for name, value in parameters.items() if not looks_secret(name)}
    return text_digest(json.dumps(kept, sort_keys=True, default=str))


def published_key(key: str) -> str:
    """Return a step's key, or a plan's `part_of`, with a digest in place of loop items that are no plain names."""
    if (parts := _LOOP_KEY.fullmatch(key)) and not _PATTERNS["key"].fullmatch(f"0{parts[2]}"):
        return f"{parts[1]}{text_digest(parts[2])[:12]}{parts[3]}"
    return key


def published_item(item: Any, fields: Collection[str]) -> Any:
    """Return what is published of a loop's item: only these fields, if the item has fields."""
    return _plain({name: item[name] for name in fields if name in item} if isinstance(item, Mapping) else item)


def published_run_entry(entry: Mapping[str, Any]) -> dict[str, Any]:
    """Return a run's entry as it is written to the cluster."""
    values = dict(entry)
    if "text" in entry:
        values |= {"digest": text_digest(entry["text"]), "parameters_digest": parameters_digest(entry["parameters"])}
    if "key" in entry:
        values["key"] = published_key(entry["key"])
    if "items" in entry:
        values["items"] = [published_item(item, entry["fields"]) for item in entry["items"] if entry.get("fields")]
    return _reduced(values)


def admitted_run_entry(entry: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return a run's entry from the cluster in the form of a local entry; None if the entry is malformed."""
    fields = _fields_of(entry)
    if not fields or not all(name in entry and _is_valid(name, entry[name], kind) for name, kind in fields.items()):
        return None
    failure = "the error is in the journal of the machine that ran the playbook"
    withheld: dict[str, dict[str, Any]] = {
        "playbook": {"text": "", "source": "", "context": None, "bootstrap": "", "command_config": None},
        "playbook-unplanned": {"sentences": ["see `audit list`"]},
        "playbook-step": {"title": entry.get("kind")},
        "playbook-ended": {"error": failure if entry.get("outcome") == "failed" else ""},
    }
    return _reduced(entry) | withheld.get(entry["event"], {})


def _fields_of(entry: Mapping[str, Any]) -> Mapping[str, type]:
    is_reloaded = entry["event"] == "playbook-resumed" and "digest" in entry
    return {**_AUTHOR, **_PLAYBOOK} if is_reloaded else _FIELDS.get(entry["event"], {})


def _is_valid(name: str, value: object, kind: type) -> bool:
    if kind is str and isinstance(value, str):
        return bool(_PATTERNS[name].fullmatch(value)) if name in _PATTERNS else _is_one_line(value)
    return isinstance(value, kind)


def _is_one_line(text: str) -> bool:
    return len(text) <= _MAX_TEXT and text.isprintable()


def _reduced(entry: Mapping[str, Any]) -> dict[str, Any]:
    """Return the known fields of an entry, without free text in their values."""
    kept = {name: entry[name] for name in (*_ENVELOPE, *_fields_of(entry)) if name in entry}
    if "parameters" in kept:
        kept["parameters"] = {
            name: HIDDEN if isinstance(value, list) and any(map(_may_be_command, value)) else value
            for name, value in _plain(kept["parameters"]).items()
        }
    if "items" in kept:
        kept["items"] = _plain(kept["items"])
    if "value" in kept:
        kept["value"] = next((result for result in _RESULTS if result == kept["value"]), HIDDEN)
    return kept


def _may_be_command(word: object) -> bool:
    return isinstance(word, str) and (word == HIDDEN or word.startswith("-"))


def _plain(value: Any, depth: int = 0) -> Any:
    """Return the value with HIDDEN in place of everything but numbers, booleans, times and plain names."""
    if isinstance(value, Mapping) and depth < _MAX_DEPTH:
        return {
            name: HIDDEN if inner and looks_secret(name) else _plain(inner, depth + 1)
            for name, inner in value.items()
            if _PLAIN.fullmatch(name)
        }
    if isinstance(value, list | tuple) and depth < _MAX_DEPTH:
        return [_plain(inner, depth + 1) for inner in value]
    if isinstance(value, str):
        return value if _PLAIN.fullmatch(value) else HIDDEN
    is_number = isinstance(value, int | float) and abs(value) < 1 << 63
    return value if value is None or is_number else HIDDEN
