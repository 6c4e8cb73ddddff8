"""Finds options that are accepted in silence, and change nothing.

A line is an example of a command's help with up to two more options. An option of a line is idle if the line succeeds,
has the same outcome without the option, and prints nothing more that names the option. The caller defines the outcome.
"""

import re
import shlex
from functools import cache
from typing import Any, NamedTuple

from logctl.admin.contexts.service_kinds import KINDS
from logctl.cli.shell.command import FLAG_NAMES

_SHARED = {*FLAG_NAMES, "execute", "to_cluster", *(f"{kind}_url" for kind in KINDS)}
_VALUES = {
    "--(topics-)?matching": "pri*", "--(exclude|pin|keep-topic) [^B]": "odd", "--broker-list": "1,3", "--batch ": "2",
    "--(allow|deny)-principal": "User:eve", "--(allow|deny)-host": "192.0.2.8", "--client-id": "2",
    "host|--ip": "192.0.2.7",
    "principal|--owner|--renewer": "User:bob", "--input-topic ": "empty", "--in.*-topics": "odd", "--mask": "key",
    "--topic-id": "A" * 21 + "Q", "topic|TOPIC": "payments", "--state": "empty", "group": "archive", "^-p ": "2",
    "--offsets": "0:1-3", "--key ": "k[12]", "--key-regex": "k[23]", "grep|--search": "c1", "--header": "trace=1",
    "--print": "key", "TEMPLATE": "%o", "--property": "print.key=true", "--from ": "2", "--to .*(POS|END)": "9",
    "--replica-assignment": "2:3,3:1,1:2,2:1", "--partitions": "4", "--iterations": "5000", "--password": "env:HOME",
    "--allow ": "disk", ">DURATION": ">1d", ">N": ">9999", "--(delete-config|unset)": "segment.bytes",
    "--entity-type": "brokers", "--entity-name": "2", "DURATION": "7s", "TIME": "1h", "RATE|SIZE": "3MiB",
    "OPERATION": "write", "=VALUE|--add-config ": "segment.ms=172800000", "BROKER=": "1=2", "BROKER,": "2,3",
    "FILE|DIR|PATH": "other.txt", "": "1",
}  # fmt: skip
"""A pattern of an option's name and placeholder -> the value to try."""

Option = tuple[str, ...]
"""An option's long name, and its value if it takes one."""


class Outcome(NamedTuple):
    """What a line that succeeded has read or would change, and its messages."""

    result: Any
    messages: str = ""


def own_options(command):
    """Return the options that the command does not share with all others, by their first long name. A switch that is
    on by default has its negative name."""
    options = (p for p in command.click.params if p.param_type_name == "option" and p.name not in _SHARED)
    spellings = ((p, p.secondary_opts if p.default is True else p.opts) for p in options)
    return {next((name for name in names if name.startswith("--")), names[0]): p for p, names in spellings}


def unexcused(found, excuses):
    """Return a sentence for each finding that matches no pattern of `excuses`, and for each pattern without a finding.
    `found`: {'COMMAND OPTION CAUSE': line}."""
    faults = [f"{name}: {line}" for name, line in found.items() if not any(re.fullmatch(e, name) for e in excuses)]
    return faults + [f"unused excuse: {e}" for e in excuses if not any(re.fullmatch(e, name) for name in found)]


def idle_options(command, examples, outcome_of):
    """Return {'COMMAND OPTION CAUSE': line}. The cause is 'beside OTHER', 'without OTHER', or 'alone' if no line shows
    an effect. `examples`: lists of words after the command. `outcome_of(words)` returns None if the line fails."""
    options, found = own_options(command), {}
    samples = [_sample(flag, option) for flag, option in options.items()]
    for example in examples:
        fixed, given = _split(example, options)
        search = _Search(fixed, options, outcome_of)
        for start in search.starts(given, samples):
            added = [sample for sample in samples if sample[0] not in {option[0] for option in start}]
            found = search.idle_from(start, added, are_pairs_tried=start == given) | found
    return {f"{command.path.removeprefix('logctl ')} {name}": line for name, line in found.items()}


class _Search:
    def __init__(self, fixed, options, outcome_of):
        self._fixed, self._options = fixed, options
        self._outcome = cache(lambda line: outcome_of(self._words(line)))

    def _words(self, line):
        return [*self._fixed, *(word for option in sorted(line) for word in option)]

    def starts(self, given, samples):
        """Yield the example, and the lines in which an option replaces the option that it is refused beside."""
        if self._outcome(given) is None:
            return
        yield given
        for sample in samples:
            if sample[0] not in {option[0] for option in given} and self._outcome(given | {sample}) is None:
                lines = (given - {option} | {sample} for option in sorted(given))
                yield from [line for line in lines if self._outcome(line) is not None][:1]

    def _is_idle(self, option, line):
        full, rest = self._outcome(line | {option}), self._outcome(line - {option})
        if full is None or rest is None or full.result != rest.result:
            return False
        parameter = self._options[option[0]]
        names = "|".join(map(re.escape, [*parameter.opts, *parameter.secondary_opts]))
        is_named = re.compile(rf"(?<![\w-])({names})(?![\w-])").search
        return not any(is_named(message) for message in set(full.messages.split("\n")) - set(rest.messages.split("\n")))

    def _has_effect(self, option, line):
        full, rest = self._outcome(line | {option}), self._outcome(line - {option})
        return full is not None and (rest is None or full.result != rest.result)

    def idle_from(self, start, added, are_pairs_tried):
        found = {}

        def note(option, cause, line):
            found[f"{option[0]} {cause}"] = shlex.join(self._words(line | {option}))

        for option in [*sorted(start), *added]:
            others = [other for other in added if other != option and (are_pairs_tried or option in start)]
            if self._is_idle(option, start):
                causes = [f"without {other[0]}" for other in others if self._has_effect(option, start | {other})]
                rest = sorted(start - {option})
                causes += [f"beside {other[0]}" for other in rest if self._has_effect(option, start - {other})]
                for cause in causes[:1] or ["alone"] * are_pairs_tried:
                    note(option, cause, start)
            elif self._has_effect(option, start):
                for other in others:
                    if self._is_idle(option, start | {other}):
                        note(option, f"beside {other[0]}", start | {other})
        return found


def _split(words, options):
    """Return the words of an example other than the command's own options, and those options."""
    long_names = {name: flag for flag, option in options.items() for name in option.opts}
    fixed, given, rest = [], set(), iter(words)
    for word in rest:
        if flag := long_names.get(word):
            given.add((flag,) if options[flag].is_flag else (flag, next(rest)))
        else:
            fixed.append(word)
    return fixed, frozenset(given)


def _sample(flag, option):
    """Return the option with a value other than its default."""
    if option.is_flag:
        return (flag,)
    metavar = option.metavar or ""
    is_choice = re.fullmatch(r"[\w-]+(\|[a-z][\w-]*)+", metavar)
    choices = metavar.split("|") if is_choice else getattr(option.type, "choices", ())
    others = [name for choice in choices if (name := getattr(choice, "value", choice)) not in (option.default, "-1")]
    fitting = (value for pattern, value in _VALUES.items() if re.search(pattern, f"{flag} {metavar}"))
    return flag, others[-1] if others else next(fitting)
