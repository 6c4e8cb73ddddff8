"""An option that has no effect beside another, or without another, is refused or named in a warning.

The law runs without a cluster: a line's outcome is the operation that it builds, or the arguments with which a command
begins its work. tests/integration/cli/test_option_sweep.py finds the options that are dropped later.
"""

import re
import shlex
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from types import FunctionType, MethodType

import pytest
from support.command_parser import command_of
from support.exploring.option_effects import Outcome, idle_options, own_options, unexcused

from logctl.admin.contexts.session import FrontEnd, Session
from logctl.cli.shell.output import warn
from logctl.common.errors import LogctlError
from tools.cli_page import commands

_BEGINNINGS = {
    "logctl record consume": ("cli.record.output.read_records", "cli.record.share_reading.consume_shared"),
    "logctl record produce": ("cli.record.produce._write",),
    "logctl dash": ("tui.run.replay", "tui.run.run", "cli.dash._show_demo"),
}
"""The commands that build no operation, and the functions with which they begin their work."""
_LINES = {"logctl dash": "", "logctl record consume": "orders --from 1"}
"""Lines in place of the examples whose shared options exclude other options."""
_EXCUSES = {
    r".* --(resource-)?pattern(-type)? beside --(resource-)?pattern(-type)?": "two names with the same value",
    r".* --all\S* beside --all\S*": "two names of one option",
    r".* --(describe|reset-offsets) alone": "the verb of Apache's script, which the command's name repeats",
    r"acl revoke --permission beside --deny-\w+": "the other option implies the permission",
    r"group reset --export beside --to-file": "the export goes to the file",
    r"stream reset --to-earliest alone|backup create --fail-on-gaps alone": "the default",
    r"node restart --ssh beside --(before|expect-new)": "the other option implies SSH",
    r"record consume --follow beside --(idle|timeout-ms)": "the other option implies --follow",
    r"record produce --find-keys beside --tombstones": "the default for tombstones",
    r"dash --read-only beside --replay": "a replay changes nothing",
}


class _Begun(BaseException):
    """Ends a command where its work would begin. The arguments are those of the work; none at a request."""


class _NoCluster:
    def __getattr__(self, name):
        raise _Begun


def _begin(*arguments, **keywords):
    raise _Begun(*(argument for argument in arguments if not isinstance(argument, Session)), keywords)


def _begin_change(session, operation, flags):
    operation.check()
    raise _Begun(operation)


@pytest.fixture
def run(monkeypatch, tmp_path, capsys):
    """Provide a function that runs a command up to its work, and returns the outcome, or None after a refusal."""
    monkeypatch.chdir(tmp_path)
    Path("other.txt").write_text("orders\n")
    session = Session(_NoCluster(), None, 1, {}, front_end=FrontEnd(warn=warn))
    monkeypatch.setattr("logctl.cli.record.input.check", lambda files: None)
    monkeypatch.setattr("time.time", lambda: 1.8e9)
    monkeypatch.setattr("logctl.cli.shell.session.connected", lambda *_, **__: nullcontext(session))
    monkeypatch.setattr("logctl.cli.shell.change.change", _begin_change)
    monkeypatch.setattr("logctl.cli.dash._check_terminal", lambda: None)
    monkeypatch.setattr("logctl.cli.dash.require_posix", lambda _: None)
    monkeypatch.setattr("logctl.admin.contexts.target.resolve_connection", lambda *_: None)
    for names in _BEGINNINGS.values():
        for name in names:
            monkeypatch.setattr(f"logctl.{name}", _begin)

    def outcome_of(command, words):
        capsys.readouterr()
        try:
            command.main(words, standalone_mode=False)
        except _Begun as begun:
            return Outcome(_value(begun.args), capsys.readouterr().err)
        except Exception as error:
            if not (isinstance(error, LogctlError) or hasattr(error, "format_message")):
                raise
        return None

    return outcome_of


def _value(thing, depth=12):
    """Return plain data that is equal for equal operations, also where they hold functions."""
    if isinstance(thing, partial):
        thing = thing.func, thing.args, thing.keywords
    elif isinstance(thing, MethodType):
        thing = thing.__name__, thing.__self__
    elif isinstance(thing, FunctionType):
        thing = thing.__qualname__, [cell.cell_contents for cell in thing.__closure__ or ()]
    elif isinstance(thing, dict) or (hasattr(thing, "__dict__") and not isinstance(thing, type | tuple | str)):
        thing = list((thing if isinstance(thing, dict) else vars(thing)).items())
    if isinstance(thing, tuple | list):
        return [type(thing).__name__, *(_value(part, depth - 1) for part in thing if depth)]
    return repr(thing)


def _is_in_law(command):
    builds_operation = command.changes and any(option.name == "execute" for option in command.click.params)
    is_covered = command.path in _BEGINNINGS or (builds_operation and command.path != "logctl node start")
    return is_covered and own_options(command)


def test_no_option_is_dropped_in_silence(run):
    def decided(command, words):
        outcome = run(command, words)
        return None if outcome is None or outcome.result == _value(()) else outcome

    found = {}
    for command in filter(_is_in_law, commands()):
        shown = re.search(rf"(?m)^ +(?:.*\| )?{command.path}\b(.*)", command.click.help)[1]
        example = shlex.split(_LINES.get(command.path, shown))
        assert decided(command.click, example), f"the example of {command.path} is refused"
        found |= idle_options(command, [example], partial(decided, command.click))
    faults = unexcused(found, _EXCUSES)
    assert not faults, "\n".join(faults)


@pytest.mark.parametrize(
    ("line", "warning"),
    [
        ("node decommission 4 --throttle 1MiB --batch 2", "--throttle and --batch have no effect without --drain"),
        ("node renew-certificates --no-restart --blocking", "--blocking has no effect with --no-restart"),
        ("group reset g --all-topics --to-latest --export --wait", "--wait has no effect with --export"),
        ("group describe g --all-groups", "--all-groups has no effect with the name of a group"),
        ("group members --group g --all-groups", "--all-groups has no effect with the name of a group"),
        ("group lag g --all-groups", "--all-groups has no effect with the name of a group"),
        ("txn list --duration-filter 5 --duration-longer-than 1m", "--duration-filter has no effect with --duration-"),
        ("txn find-hanging --older-than 1m --max-transaction-timeout 5", "--older-than has no effect with --max-"),
        ("cluster health controller --transaction-age 1m", "--transaction-age has no effect without the check open-"),
        ("record perf --topic t --keep --partitions 3", "--partitions and --keep have no effect with --topic"),
        ("record perf consume --topic t --rate 5", "--rate has no effect in the mode consume"),
        ("config set a=1 --entity-type brokers --entity-name 1 --entity-default", "--entity-default has no effect"),
        ("config set a=1 --entity-type topics --entity-name t --topic u", None),
        ("state export --topic t --fold-acls", "--fold-acls has no effect in an export without ACLs"),
        ("node decommission 4 --drain --throttle 1MiB", None),
        ("group lag --all-groups", None),
        ("config list --entity-type brokers --topic t", "--entity-type has no effect without --entity-name"),
        ("config get a --entity-type brokers --entity-name 1 --entity-default", "--entity-default has no effect"),
        ("record consume t --count --format %o -Z null", "--format and --null-value have no effect with --count"),
        ("record consume t --format %o -o json", "-o json has no effect with --format"),
        ("record consume t -o raw --value-format hex", "--value-format has no effect with -o raw"),
        ("record consume t --key-format hex", "--key-format has no effect on an output without keys"),
        ("record consume t --key-format hex --print key", None),
        ("record consume t --key-format int --key 5", None),
        ("record consume t --count -o json", None),
        ("record produce t --json -Z null", "--null-value has no effect with --json"),
        ("record produce t -k a -K :", "--key has no effect with --key-separator: each line has its own key"),
        ("record produce t --key-format int", "--key-format has no effect on records without keys"),
    ],
)
def test_warning(run, line, warning):
    outcome = run(*command_of(line.split()))
    text = f"{outcome.messages} {outcome.result}"
    assert warning in text if warning else "no effect" not in text


def test_setting_is_not_both_set_and_deleted(run):
    assert run(*command_of(["config", "set", "a=1", "--topic", "t", "--delete-config", "b"]))
    assert not run(*command_of(["config", "set", "a=1", "--topic", "t", "--delete-config", "a"]))
