"""Searches the reads and dry runs of the scene for idle options."""

import json
import re
from functools import partial
from unittest.mock import patch

from support.command_runner import run_command
from support.exploring.crawler import SKIPPED, examples_of, options_of, prepare
from support.exploring.option_effects import Outcome, idle_options, own_options

from tools.cli_page import commands, whole_app

_UNSWEPT = re.compile(
    r"record produce|metrics|playbook|audit|sql|\w+ history|group lag|cluster (health|clients|.*mute)"
)
"""Commands that write without a dry run, or whose output changes by itself."""
_UNTRIED = {
    "--follow", "--share-group", "--watch", "--for", "--patience", "--notify", "--notify-test", "--rates-over",
    "--idle", "--timeout-ms", "--from-bootstrap", "--to-bootstrap", "--tier", "--save", "--to-file",
}  # fmt: skip
"""Options that wait, depend on the time, write files, or name other servers."""
_LINES = {
    "acl grant": "--principal User:bob --operation read --topic orders",
    "config unset": "cleanup.policy --topic prices",
    "group describe": "billing archive",
    "partition list": "orders",
    "reassign execute": "--drain 3 --topic orders",
    "reassign plan": "--drain 3 --topic orders",
    "record consume": "orders --partition 0 --from 1",
    "topic trim": "orders --to-latest",
}
"""Lines in place of the examples that find nothing in the scene."""
_TIMES = re.compile(r"\d{4}-\d\d-\d\dT[\d:.]+Z?|\b1\d{12}\b|[\d.]+ (ms|s|min)\b| +")


def sweep(scene):
    """Return the findings of `idle_options`, and the commands with a line that has a result."""
    prepare()
    app, found, swept = whole_app(), {}, []
    with patch("logctl.cli.main.build"), patch("typer.main.get_command", return_value=app):  # most of a run's time
        for command in commands():
            name = command.path.removeprefix("logctl ")
            if SKIPPED.match(name) or _UNSWEPT.match(name) or not own_options(command):
                continue
            examples = [words[len(name.split()) :] for words in examples_of(command, options_of(command))][:1]
            if name in _LINES:
                examples = [_LINES[name].split() + ["--dry-run"] * command.changes]
            outcome_of = partial(_outcome, command)
            if any(map(outcome_of, examples)):
                swept.append(name)
                found |= idle_options(command, examples, outcome_of)
    return found, swept


def _outcome(command, words):
    """Return None also for an empty result, which every further filter leaves as it is."""
    is_member = command.path.endswith(" consume") and "--group" in words
    if is_member or not _UNTRIED.isdisjoint(words) or ("--wait" in words and not command.changes):
        return None
    done = run_command(*command.path.split()[1:], *words, *["-o", "json"] * command.changes)
    assert "internal error" not in done.err, f"{command.path} {words}: {done.err}"
    text, messages = done.data.decode(errors="replace"), done.err
    if command.changes and text.startswith("{"):
        plan = json.loads(text)
        text = json.dumps(plan.get("steps"), indent=0)
        messages += json.dumps(plan.get("warnings"), indent=0)
    if command.path.endswith(" consume"):
        text = "\n".join(sorted(text.splitlines()))  # partitions arrive in any order
    has_rows = len(text.splitlines()) > 1 or text.strip().isdigit()
    return Outcome(_TIMES.sub(" ", text), messages) if done.code in (0, 3) and has_rows else None
