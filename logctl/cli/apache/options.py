"""Options of Apache's scripts, read by the rules of their parsers: joptsimple, and argparse4j for those with commands.

A script's table is the text that its --help prints, one option a line:

    --topic <String>    The topic's name.           takes a value
    --state [String]    Show the groups' states.    may take one
    --list              List the topics.            takes none
    --id, -i <Integer>  The broker's id.            has other names
    --daemon            Not supported: ...          is refused
    --batch-size <Long> No effect: ...              tunes Java's client, and causes a warning

An option with a value takes the next word, whatever that begins with. Values are converted when they are asked for, so
a wrong number is reported when it is needed, as there. Options that Apache has removed or renamed still work.
argparse4j also takes abbreviations, `-iVALUE` and joined short options, and of a repeated option the last value.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.common.errors import UsageError

_LINE: Final = re.compile(r"(--[^\s,]+(?:, [^\s,]+)*)(?: ([<\[])(\w+)[>\]])?(?:  +(.*))?")
_LATER_NAMES: Final = {
    "broker-list": "bootstrap-server",
    "bootstrap-servers": "bootstrap-server",
    "producer.config": "command-config",
    "consumer.config": "command-config",
    "consumer-config": "command-config",
    "admin.config": "command-config",
    "producer-property": "command-property",
    "consumer-property": "command-property",
    "messages": "num-records",
}
_NO_LONGER_NEEDED: Final = {"new-consumer": False, "offsets": True, "threads": True, "num-fetch-threads": True}
"""Removed option -> did it take a value?"""
_ZOOKEEPER: Final = "ZooKeeper is no longer used: name a broker with --bootstrap-server HOST:PORT"
_INT_MAX: Final = 2**31 - 1


class Misused(UsageError):
    """A complaint about the options, which goes to stderr. `with_options`: the script's options follow it."""

    def __init__(self, message: str, hint: str = "", *, with_options: bool = True) -> None:
        super().__init__(message, hint)
        self.with_options = with_options


class ScriptOption(NamedTuple):
    """`type`: String, Integer or Long; empty for an option without a value. `optional`: the value may be left out."""

    name: str
    type: str
    optional: bool
    help: str
    aliases: tuple[str, ...] = ()


Table = dict[str, ScriptOption]
Commands = Mapping[str, Sequence[str]]
"""The commands of a script, each with the options that not all commands have."""


def table_of(text: str) -> Table:
    """The options of a script's table, by name."""
    table = {}
    for found in filter(None, map(_LINE.match, map(str.strip, text.splitlines()))):
        name, *aliases = (spelling.lstrip("-") for spelling in found[1].split(", "))
        table[name] = ScriptOption(name, found[3] or "", found[2] == "[", found[4] or "", tuple(aliases))
    return table


class GivenOptions:
    """What was given on the command line. `words`: all of it; `pairs`: options with their values, in order; `plain`:
    words that belong to no option. `last_wins`: a repeated option is no error."""

    def __init__(
        self,
        words: Sequence[str],
        pairs: Sequence[tuple[str, str | None]],
        plain: Sequence[str],
        types: Mapping[str, str],
        last_wins: bool = False,
    ) -> None:
        self.words = tuple(words)
        self.pairs = tuple(pairs)
        self.plain = tuple(plain)
        self.warnings: list[str] = []
        """About parts of the command line that had no effect; printed when the script has succeeded."""
        self._types = types
        self._last_wins = last_wins
        self._found: dict[str, list[str | None]] = {}
        for name, value in pairs:
            self._found.setdefault(name, []).append(value)

    def __contains__(self, name: str) -> bool:
        return name in self._found

    def texts(self, name: str) -> list[str]:
        """All values of an option that may be repeated."""
        return [text for text in self._found.get(name, ()) if text is not None]

    def text(self, name: str) -> str | None:
        """The value; None without one. Raises Misused when there are several."""
        texts = self.texts(name)
        if len(texts) > 1 and not self._last_wins:
            raise Misused(f"Found multiple arguments for option {name}, but you asked for only one", with_options=False)
        return texts[-1] if texts else None

    def number(self, name: str) -> int | None:
        """The value as a whole number of the option's type. Raises Misused."""
        text = self.text(name)
        if text is None:
            return None
        limit = _INT_MAX if self._types.get(name) == "Integer" else 2**63 - 1
        if not re.fullmatch(r"[+-]?[0-9]{1,30}", text) or not -limit - 1 <= int(text) <= limit:
            raise Misused(f"Cannot parse argument '{text}' of option {name}", with_options=False)
        return int(text)

    def one_of(self, names: Iterable[str]) -> list[str]:
        """Those of the names that were given."""
        return [name for name in names if name in self._found]

    def need(self, *names: str) -> None:
        """Raises Misused for the first that was not given."""
        for name in names:
            if name not in self._found:
                raise Misused(f'Missing required argument "[{name}]"')

    def announce_older_names(self, sentence: str, later: Mapping[str, str]) -> None:
        """Print that names of options will go, as some scripts do. `later`: the new name of each."""
        used = {word.partition("=")[0] for word in self.words}
        for old, new in later.items():
            if f"--{old}" in used:
                print(sentence.format(old=old, new=new), flush=True)

    def refuse(self, used: str, others: Iterable[str]) -> None:
        """Raises Misused when `used` was given together with one of the others."""
        if used in self._found:
            for other in self.one_of(others):
                raise Misused(f'Option "[{other}]" can\'t be used with option "[{used}]"')

    def only_with(self, names: Iterable[str], *others: str) -> None:
        """Raises Misused for any of `names` without one of the others. For options that Apache's script refuses then,
        or whose loss would change more, or protect less, than the command line says."""
        for name in () if self.one_of(others) else self.one_of(names):
            raise Misused(f"Option --{name} can only be used with --{' or --'.join(others)}")

    def warn_without(self, names: Iterable[str], *others: str) -> None:
        """As `only_with` for options whose loss is harmless: existing scripts have them, and have to go on working."""
        for name in () if self.one_of(others) else self.one_of(names):
            self.warnings.append(f"--{name} has no effect without --{' or --'.join(others)}")


def parse(table: Table, words: Sequence[str], commands: Commands | None = None) -> GivenOptions:
    """Read the words; with `commands` as argparse4j does. Raises Misused for an option that is unknown or lacks its
    value."""
    pairs: list[tuple[str, str | None]] = []
    plain: list[str] = []
    rest = deque(words)
    while rest:
        word = rest.popleft()
        if word == "--":
            plain += rest
            break
        if not word.startswith("-") or word == "-":
            plain.append(_completed(word, commands) if commands and not plain else word)
            continue
        if commands is not None:
            word = _spelt_out(word, _of_command(table, commands, plain), rest)
        name, equals, value = word.lstrip("-").partition("=")
        option = _option(table, name)
        if equals and not option.type:
            raise Misused(f"Option {name} takes no argument")
        pairs.append((option.name, value if equals else _next_value(option, rest)))
    if commands and plain and plain[0] in commands:
        known = _of_command(table, commands, plain)
        if others := [*plain[1:], *(f"--{name}" for name, _ in pairs if name not in known)]:
            raise Misused(f"unrecognized arguments for {plain[0]}: '{others[0]}'")
    types = {name: option.type for name, option in table.items()}
    return GivenOptions(words, pairs, plain, types, last_wins=commands is not None)


def _next_value(option: ScriptOption, rest: deque[str]) -> str | None:
    if option.type and rest and not (option.optional and rest[0].startswith("-")):
        return rest.popleft()
    if option.type and not option.optional:
        raise Misused(f"Option {option.name} requires an argument")
    return None


def _of_command(table: Table, commands: Commands, plain: Sequence[str]) -> Table:
    """The options that all commands have, and those of the command that was named."""
    own = commands.get(plain[0], ()) if plain else ()
    special = {name for names in commands.values() for name in names}
    return {name: option for name, option in table.items() if name in own or name not in special}


def _spelt_out(word: str, table: Table, rest: deque[str]) -> str:
    """'-tID' or '--clus=ID' -> '--cluster-id=ID'. Of joined short options the others are put back into `rest`."""
    name, equals, value = word.lstrip("-").partition("=")
    by_spelling = _by_spelling(table)
    if word.startswith("--") or name in by_spelling:
        return f"--{_completed(name, by_spelling)}{equals}{value}"
    option = by_spelling.get(word[1])
    if option is None:
        return word
    if option.type:
        return f"--{option.name}={word[2:]}"
    rest.appendleft(f"-{word[2:]}")
    return f"--{option.name}"


def _completed(beginning: str, names: Collection[str]) -> str:
    """The one name that begins so; the text itself where there is none. Raises Misused where there are several."""
    found = [] if beginning in names else [name for name in names if name.startswith(beginning)]
    if len(found) > 1:
        raise Misused(f"ambiguous argument: {beginning} could match {', '.join(found)}")
    return found[0] if found else beginning


def _by_spelling(table: Table) -> Table:
    return {spelling: option for option in table.values() for spelling in (option.name, *option.aliases)}


def _option(table: Table, name: str) -> ScriptOption:
    if option := _by_spelling(table).get(name):
        return option
    if _LATER_NAMES.get(name) in table:
        return table[_LATER_NAMES[name]]
    if name in _NO_LONGER_NEEDED:
        return ScriptOption(name, "String" if _NO_LONGER_NEEDED[name] else "", False, "")
    raise Misused(f"{name} is not a recognized option", _ZOOKEEPER if name == "zookeeper" else "")
