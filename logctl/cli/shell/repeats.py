"""What an option means when a command line repeats it. The parser alone would keep the last value, in silence.

The same value twice counts once. For different values, the option's flags and placeholder decide:

    a list with commas, such as --state STATE,...       the lists are joined
    a selection, such as --user, --key or --plan        the command line is refused
    -o, --timeout and --log-format                      the last value counts, so that a shell alias can be overridden
    any other option, and --time with --no-time         the last value counts, with a warning

An option that is declared as repeatable keeps all its values. If a later NAME=VALUE replaces an earlier one of the same
name, a warning says so.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Any, Final

from logctl.cli.shell.output import warn
from logctl.common.errors import UsageError

OTHER_SPELLING: Final = "_also"
"""Ends the name of the hidden parameter that holds the further flags of an argument."""

_ADDRESSES: Final = ("HOST:PORT,...", "URL,...")
_SELECTING_PLACEHOLDERS: Final = (
    "BROKER", "CONNECTOR", "EXPRESSION", "JSON", "MIRROR", "NODE", "PATTERN", "PRINCIPAL", "REGEX", "SUBJECT", "TOPIC",
)  # fmt: skip
_SELECTING_FLAGS: Final = frozenset((
    "--broker-id", "--broker-list", "--client", "--entity-type", "--id", "--ip", "--key", "--kind", "--mechanism",
    "--partition", "--permission", "--point", "--search", "--skip-record", "--status", "--topic", "--topic-id",
    "--topic-list", "--user", "--value", "--version", "-p",
    # Files that list what is changed.
    "--add-config-file", "--file", "--from-file", "--offset-json-file", "--path-to-json-file", "--plan", "--to-file",
))  # fmt: skip
_QUIET_FLAGS: Final = frozenset(("--output", "--timeout", "--log-format"))
_REPLACING_FLAGS: Final = frozenset(("-X", "-c", "--property", "--user"))
"""Repeatable options in which the last NAME=VALUE of a name counts. The others refuse a name that is given twice."""
_SECRET_PLACEHOLDERS: Final = ("PLACE", "SOURCE", "URL", "URL,...")


def check_repeats_in(command: Any) -> None:
    """Make the command and its subcommands follow the rules of this module."""
    command.make_parser = partial(_parser_of, command)
    for subcommand in getattr(command, "commands", {}).values():
        check_repeats_in(subcommand)


def _parser_of(command: Any, context: Any) -> Any:
    """Return Typer's parser, changed to collect every value of each option, in whichever spelling."""
    parser = type(command).make_parser(command, context)
    every = {option.name: option for option in command.params if option.param_type_name == "option"}
    collected = {}
    for option in every.values():
        main = every.get(option.name.removesuffix(OTHER_SPELLING), option)
        if option.secondary_opts:
            for flags, value in ((option.opts, True), (option.secondary_opts, False)):
                parser.add_option(obj=main, opts=flags, dest=main.name, action="append_const", const=value)
        elif option.is_flag:
            parser.add_option(obj=main, opts=option.opts, dest=main.name, action="append_const", const=True)
        else:
            parser.add_option(obj=main, opts=option.opts, dest=main.name, action="append")
        collected[main.name] = main
    parse = parser.parse_args

    def parse_args(args: list[str]) -> tuple[dict[str, Any], list[str], list[Any]]:
        values, rest, order = parse(args)
        for name in values.keys() & collected.keys():
            values[name] = _value_of(collected[name], values[name])
        return values, rest, order

    parser.parse_args = parse_args
    return parser


def _value_of(option: Any, values: list[Any]) -> Any:
    """Return the value that an option has after all its occurrences. Raises UsageError."""
    flag = next((name for name in option.opts if name.startswith("--")), option.opts[0])
    if option.multiple:
        if not _REPLACING_FLAGS.isdisjoint(option.opts) and "=" in (option.metavar or ""):
            _warn_of_replaced_names(option.opts[0], values)
        return values
    different = list(dict.fromkeys(values))
    if len(different) == 1:
        return values[-1]
    if _takes_list(option):
        return ",".join(different)
    if _selects(option):
        hint = f"{flag} takes one value; run the command once for each value"
        if option.metavar == "REGEX":
            hint = f"{flag} takes one regular expression; join the alternatives with |"
        raise UsageError(f"two different values were given for {flag}: {different[0]} and {different[1]}", hint)
    if option.secondary_opts:
        on, off = option.opts[0], option.secondary_opts[0]
        warn(f"both {on} and {off} were given; the last one counts: {on if values[-1] else off}")
    elif _QUIET_FLAGS.isdisjoint(option.opts):
        last = "" if option.metavar in _SECRET_PLACEHOLDERS or "://" in values[-1] else f": {values[-1]}"
        warn(f"{flag} was given different values; the last one counts{last}")
    return values[-1]


def _takes_list(option: Any) -> bool:
    """Return whether the option's value is a list with commas. A list of addresses names one cluster or service."""
    return "," in (option.metavar or "") and option.metavar not in _ADDRESSES


def _selects(option: Any) -> bool:
    """Return whether the option names what is read or changed. So does a flag that stands for a positional argument."""
    return (
        option.metavar in _SELECTING_PLACEHOLDERS
        or not _SELECTING_FLAGS.isdisjoint(option.opts)
        or option.name.endswith(OTHER_SPELLING)
    )


def _warn_of_replaced_names(flag: str, pairs: Sequence[str]) -> None:
    """Warn of each name that has different values. The values are not shown, because they may be secrets."""
    values: dict[str, set[str]] = {}
    for pair in pairs:
        name, _, value = pair.partition("=")
        values.setdefault(name.strip(), set()).add(value.strip())
    for name, different in values.items():
        if len(different) > 1:
            warn(f"{flag} {name} was given different values; the last one counts")
