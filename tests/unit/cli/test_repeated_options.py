"""No repeated option loses a value in silence. The cases come from the command tree, and so include a new option."""

from __future__ import annotations

import shlex
from functools import cache
from typing import NamedTuple

import pytest
from support.fixtures.cli import run_in_process
from typer.core import TyperCommand, TyperGroup

from logctl.admin.command_nesting import unnested
from logctl.cli import main as shell
from logctl.cli.known_words import KNOWN_WORDS, ByValue
from logctl.cli.local.foreground import quick_start
from tools.cli_page import commands, replaced_commands

QUIET = {"--output", "--timeout", "--log-format"}
"""These decide neither what is read or changed, nor where."""
SELECTIONS = {
    "BROKER", "CONNECTOR", "EXPRESSION", "GROUP", "MIRROR", "NODE", "PATTERN", "PRINCIPAL", "REGEX", "SUBJECT", "TOPIC",
    "TXN", "User:NAME", "PARTITION:OFFSET", "PARTITION:FIRST-END,...", "LIMIT=VALUE,...", "LIMIT,...", "STATE,...",
    "--user", "--client", "--ip", "--key", "--topic", "--partition", "--broker", "--search", "--columns", "--plan",
}  # fmt: skip
"""The placeholders and flags of options that select or list something."""
OWN_IDENTITIES = {
    ("record consume", "--group"), ("record consume", "--share-group"), ("record copy", "--group"),
    ("registry run", "--group"), ("record produce", "--transactional-id"),
}  # fmt: skip
"""These name the command's own group or transactional id, and select nothing."""


class Outcome(NamedTuple):
    code: int
    err: str
    values: dict


@pytest.fixture
def parse(monkeypatch, capsys):
    """Parse a command line as `main` does, without converting a value or running the command."""
    build, get_command = shell.build, shell.typer.main.get_command
    apps = cache(lambda words: build(words))
    monkeypatch.setattr(shell, "build", lambda words: apps(tuple(word for word in words[:4] if word[:1].isalpha())))
    monkeypatch.setattr(shell.typer.main, "get_command", cache(get_command))
    seen = {}

    def parse_args(command, context, words):
        values, _, _ = command.make_parser(context).parse_args(words)
        seen.update(values)
        raise shell.typer.Exit

    def parse_group(group, context, words):
        if group.invoke_without_command and not (words and words[0] in group.commands):
            parse_args(group, context, words)
        return own_parse(group, context, words)

    own_parse = TyperGroup.parse_args
    monkeypatch.setattr(TyperGroup, "parse_args", parse_group)
    monkeypatch.setattr(TyperCommand, "parse_args", parse_args)

    def parsed(*words):
        seen.clear()
        code = shell.main(list(words))
        return Outcome(code, capsys.readouterr().err, dict(seen))

    return parsed


def options_of(command):
    return [option for option in command.click.params if option.param_type_name == "option"]


def fault_of(outcome, flags, may_keep_last):
    """Return how a command line with the values 101 and 202 breaks the law; None if it does not."""
    kept = str(outcome.values)
    if outcome.code == 2 and "101 and 202" in outcome.err:
        return None
    if outcome.code != 0:
        return outcome.err
    if "101" in kept and "202" in kept:
        return None
    if not may_keep_last:
        return "loses a selection"
    if "202" not in kept:
        return "does not keep the last value"
    is_warned = outcome.err.startswith("warning: ") and "the last one counts" in outcome.err
    return None if is_warned == QUIET.isdisjoint(flags) else f"warns wrongly: {outcome.err!r}"


@pytest.mark.slow
def test_every_repeated_option_adds_up_or_is_refused_or_warns(parse):
    faults, count = {}, 0
    for command in (*commands(), *replaced_commands()):
        words = command.path.split()[1:]
        for option in options_of(command):
            if option.is_flag:
                continue
            count += 1
            is_identity = any((" ".join(unnested(words)), flag) in OWN_IDENTITIES for flag in option.opts)
            may_keep_last = is_identity or SELECTIONS.isdisjoint([option.metavar, *option.opts])
            outcome = parse(*words, option.opts[0], "101", option.opts[-1], "202")
            if fault := fault_of(outcome, option.opts, may_keep_last):
                faults[f"{command.path} {option.opts[0]}"] = fault
    assert count > 2000
    assert faults == {}


def test_a_switch_with_its_opposite_warns(parse):
    switches = [(command, option) for command in commands() for option in options_of(command) if option.secondary_opts]
    assert switches
    for command, option in switches:
        on, off = option.opts[0], option.secondary_opts[0]
        outcome = parse(*command.path.split()[1:], on, off)
        assert outcome.values[option.name] is False
        assert outcome.err == f"warning: both {on} and {off} were given; the last one counts: {off}\n"


@pytest.mark.slow
def test_every_repeated_option_of_another_tool_follows_the_law(parse):
    faults, count = {}, 0
    for (*words, flag), meaning in KNOWN_WORDS.items():
        if not (flag.startswith("-") and isinstance(meaning, str | ByValue)):
            continue
        words = words or ["record", "produce"]
        if parse(*words, flag).code == 0 or "202" not in str(parse(*words, flag, "202").values):
            continue  # a switch, or an option whose values have another form
        count += 1
        outcome = parse(*words, flag, "101", flag, "202")
        if fault := fault_of(outcome, meaning.split() if isinstance(meaning, str) else (), may_keep_last=True):
            faults[" ".join([*words, flag])] = fault
    assert count > 50
    assert faults == {}


@pytest.mark.parametrize(
    ("line", "name", "value"),
    [
        ("cluster quotas alter --add A=1 --add B=2", "add_config", "A=1,B=2"),
        ("record copy a b --offsets 0:1-2 --offsets 1:3-4", "offsets", "0:1-2,1:3-4"),
        ("topic list --columns name --columns size", "columns", "name,size"),
        ("topic list -o json -o yaml", "form", "yaml"),
        ("topic create a --partitions 3 --partitions 3", "partitions", "3"),
        ("quota set --client a --client-id a", "client", "a"),
        ("record produce a -H x=1 -H x=2", "headers", ["x=1", "x=2"]),
    ],
)
def test_repeats_that_need_no_warning(parse, line, name, value):
    outcome = parse(*shlex.split(line))
    assert (outcome.code, outcome.err, outcome.values[name]) == (0, "", value)


@pytest.mark.parametrize(
    ("line", "option", "shown"),
    [
        ("topic list -C prod --context=test", "--context", ": test"),
        ("topic create a -p 3 --partitions 6", "--partitions", ": 6"),
        ("topic list -X client.id=a -X client.id=b", "-X client.id", ""),
        ("up -c num.partitions=1 -c num.partitions=2", "-c num.partitions", ""),
        ("schema list --registry http://a --registry http://u:secret@b", "--registry", ""),
        ("acl grant --pattern literal --resource-pattern-type prefixed", "--pattern", ": prefixed"),
    ],
)
def test_a_warning_says_which_value_counts(parse, line, option, shown):
    warning = f"warning: {option} was given different values; the last one counts{shown}\n"
    assert parse(*shlex.split(line)).err == warning


@pytest.mark.parametrize(
    "line", ["up --port 1 --port 2", "up --data a --data b", "up -c a=1 -c a=2", "node start --config a --config b"]
)
def test_the_quick_start_leaves_repeated_options_to_the_parser(line, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("logctl.cli.local.foreground.guarded", lambda start: 0)
    assert quick_start(line.split()) is None


@pytest.mark.parametrize(
    ("line", "warning"),
    [
        ("topic delete orders --if-exists --plan absent.json", "TOPIC and --if-exists have no effect with --plan"),
        ("topic create --partitions 3 --plan absent.json", "--partitions has no effect with --plan"),
        ("topic list -X bootstrap.servers=127.0.0.1:2 --timeout 1ms", "-X bootstrap.servers has no effect"),
    ],
)
def test_a_common_option_names_the_options_that_it_replaces(line, warning):
    assert f"warning: {warning}" in run_in_process(*line.split(), bootstrap="127.0.0.1:1").err
