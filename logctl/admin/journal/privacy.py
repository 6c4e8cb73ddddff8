"""What the readers of a shared journal get to see of an entry.

Only the fields of `entry_shapes.py` are published, so the arguments and states of machines and services stay here: SQL
statements, connector settings, node files, and the places of passwords. The texts that can quote such values stay here
too: the sentences of those steps, the messages of errors, and the arguments of the command.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from itertools import takewhile
from typing import Any, Final

from logctl.admin.changes.action import action_facts
from logctl.admin.journal.entry_shapes import event_fields
from logctl.admin.journal.playbook_entries import published_key, published_run_entry
from logctl.admin.journal.shapes import Malformed
from logctl.admin.journal.shared_actions import SHARED_ARGUMENTS
from logctl.admin.journal.team_topics import MAX_PARTS, PART_BYTES
from logctl.admin.listings.wording import join_names
from logctl.security.secrets import HIDDEN, looks_secret

_MAX_BYTES: Final = MAX_PARTS * PART_BYTES
_WITHHELD: Final = "the details are only in the author's journal"
_TEXTS: Final = ("title", "sentence", "warnings", "message", "advice", "override_reason", "broken_rules")
_CREDENTIALS: Final = re.compile(
    r"(?<=://)\S+(?=@)|(?<=\?)[\w.-]+=\S+|(passw(or)?d|secret|token)=.+|-----BEGIN .+", re.IGNORECASE | re.DOTALL
)
_CLUSTER_FLAGS: Final = re.compile(
    r"(?: (?:-[bCX]|--command-config|--registry|--connect|--flink) (?:'[^']*'|[^\s`;])+)+"
)
"""An advised command has the author's addresses, files and names of contexts. A reader has others."""
_KEY_SETTING: Final = re.compile(r"[._](key|user\.info|authorization|connection\.string)$")
_COMMAND_WORD: Final = re.compile(r"[a-z][a-z.-]*")


def published(entry: Mapping[str, Any]) -> dict[str, Any]:
    """Return the entry as it is written to the cluster. An entry that readers would skip, for its size or for the
    values of an edited plan file, is cut down to what a listing needs."""
    if entry["event"].startswith("playbook"):
        return published_run_entry(entry)
    header = {name: entry[name] for name in ("id", "serial", "event", "at")}
    for form in (dict, _outline):
        with suppress(Malformed):
            shared = header | _without_secrets(event_fields(form(entry)))
            if len(json.dumps(shared, separators=(",", ":"))) <= _MAX_BYTES:
                return shared
    return header


def _outline(entry: Mapping[str, Any]) -> dict[str, Any]:
    """Return the entry without its long lists. One success and one failure suffice to show the state of a step."""
    outcomes = {outcome["error"] is None: outcome for outcome in entry.get("outcomes", ())}
    plan = {name: value for name, value in entry.get("plan", {}).items() if name != "wants"}
    plan |= {"changes": [], "steps": [], "warnings": [_WITHHELD] if plan.get("warnings") else []}
    return {**entry, "plan": plan, "resources": [], "outcomes": [*outcomes.values()]}


def _without_secrets(fields: dict[str, Any]) -> dict[str, Any]:
    if "command" in fields:
        fields["command"] = _command_name(fields["command"])
    if fields.get("part_of"):
        fields["part_of"] = published_key(fields["part_of"])
    if plan := fields.get("plan"):
        for step in plan["steps"]:
            for part in filter(_has_private_values, filter(None, (step, step["undo"]))):
                names = join_names(f"{resource['kind']} {resource['name']}" for resource in step["about"])
                part["sentence"] = f"{action_facts(part['action']).text} ({names or _WITHHELD})"
                plan["warnings"] = plan["warnings"] and [_WITHHELD]  # any warning marks an undo as partial
    for holder in (fields, *fields.get("outcomes", ())):
        if error := holder.get("error"):
            error["message"] = error.get("error") or _WITHHELD
    return dict(_masked(fields))


def _has_private_values(step: Mapping[str, Any]) -> bool:
    return step["action"] not in SHARED_ARGUMENTS or _masked(step["arguments"]) != step["arguments"]


def _command_name(command: str) -> str:
    """Return the words that name a command. The dashboard records whole command lines."""
    words = command.split()
    plain = [*takewhile(_COMMAND_WORD.fullmatch, words[:4])]
    return " ".join(words if plain == words else plain[:3])


def _masked(value: Any, field: str = "") -> Any:
    """Return the value of a field without the secrets in its settings and texts."""
    if isinstance(value, list):
        return [_masked(entry, field if isinstance(entry, str) else "") for entry in value]
    if isinstance(value, dict) and field in ("configs", "changes"):
        return {name: HIDDEN if edit and is_secret_setting(name, str(edit)) else edit for name, edit in value.items()}
    if isinstance(value, dict):
        return {name: _masked(entry, name) for name, entry in value.items()}
    if isinstance(value, str) and field in _TEXTS:
        return _CREDENTIALS.sub(HIDDEN, _CLUSTER_FLAGS.sub(" -C CONTEXT", value))
    return value


def is_secret_setting(setting: str, value: str) -> bool:
    """Return whether the setting must stay out of the team's topics."""
    return bool(looks_secret(setting.lower()) or _KEY_SETTING.search(setting.lower()) or _CREDENTIALS.search(value))
