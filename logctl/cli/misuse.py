"""What a command line that the parser refuses means: another command line, or an error that names the right command."""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import chain, islice, takewhile, zip_longest
from typing import Any, Final

from logctl.admin.command_nesting import unnested
from logctl.cli.completion.complete import locate, tree
from logctl.cli.help_screens import split_help
from logctl.cli.known_words import KNOWN_LINES, KNOWN_WORDS, SYNONYMS, Advice, ByValue, Meaning, Unneeded
from logctl.common.errors import UsageError

_SCHEMA_FORMAT: Final = re.compile(r"'--(key|value)-format': '(avro|proto(buf)?|json-?schema|schema)'", re.IGNORECASE)
_UNKNOWN: Final = re.compile(r"(No such command '(.*?)'\.)")
_ENTITIES: Final = {"users": "--user", "clients": "--client", "ips": "--ip"}
_ENTITY_OPTIONS: Final = {"--entity-type": True, "--entity-name": True, "--entity-default": False}
_CLUSTER_OPTIONS: Final = ("-b", "--bootstrap-server", "--brokers", "-C", "--context", "--profile", "-X")
_LONGEST_ROW: Final = 3
_FEW: Final = 4


def corrected(arguments: Sequence[str], error: Any) -> list[str]:
    """Return the arguments with logctl's words in place of the known words that the parser has refused with `error`.
    Raises UsageError with a hint at what to write instead."""
    context = getattr(error, "ctx", None)
    typed_path = context.command_path if context else " ".join(["logctl", *locate(tree(), arguments).path])
    path, words = unnested(typed_path.split()[1:]), unnested(arguments)
    sentence, hint = error.format_message(), ""
    if replaced := _with_own_line(words):
        return replaced
    if unknown := _UNKNOWN.match(sentence):
        if (replaced := _with_own_command(words, len(path))) is not None:
            return replaced
        if replaced := _with_usual_verb(path, words[len(path) :]):
            return replaced
        if hint := _meant(path, words[len(path) :]):
            sentence = unknown[1]
    elif context and type(error).__name__ == "NoSuchOption":
        replaced = [*path, *_with_own_options(path, words[len(path) :], _options_of(context.command))]
        if replaced != words:
            return replaced
        if hasattr(context.command, "commands") and not context.command.invoke_without_command:
            if moved := _with_command_first(path, words[len(path) :]):
                return moved
            hint = _for_option_of_group(path, words[len(path) :])
    elif path == ["record", "consume"] and getattr(getattr(error, "param", None), "opts", [""])[0] == "-o":
        hint = "-o selects the output format; to start at an offset, use --from OFFSET"
    elif path in (["record", "consume"], ["record", "produce"]) and _SCHEMA_FORMAT.search(sentence):
        option = "--decode" if path[1] == "consume" else "--encode"
        hint = f"for Avro, Protobuf and JSON Schema, use {option} with a registry, or --schema-file FILE"
    usage = _usage_clause(context) if unknown or type(error).__name__ == "NoSuchOption" else ""
    raise UsageError(sentence, hint or f"see `{typed_path} --help` for the usage{usage}")


def _usage_clause(context: Any) -> str:
    """Return a clause with a noun's commands after an unknown verb, or with an example after an unknown option."""
    if not (context and context.parent):
        return ""
    if verbs := [verb for verb, command in getattr(context.command, "commands", {}).items() if not command.hidden]:
        return f"; the commands are {', '.join(verbs)}"
    examples = split_help(context.command.help or "").examples.splitlines()[2:]
    return f"; for example: {examples[0].strip()}" if examples else ""


# -- commands ----------------------------------------------------------------------------------------------------------


def _with_own_line(words: list[str]) -> list[str] | None:
    """Return the words after applying the first of the known lines that fits; None without such a line."""
    if words[:1] == ["playbook"] and "".join(words[1:2]).endswith((".yml", ".yaml")):
        return ["playbook", "run", *words[1:]]
    return next(filter(None, (_rewritten(words, *line) for line in KNOWN_LINES.items())), None)


def _rewritten(words: list[str], pattern: str, template: str) -> list[str] | None:
    """Return the words as the template has them; None unless they have exactly the pattern's leading words, and each
    of its options once."""
    leading = list(takewhile(lambda word: word[:1] != "-", words))
    slots = [part for part in pattern.split() if part[0] not in "-!"]
    values, rest = dict(zip(slots, leading, strict=False)), words[len(leading) :]
    if len(slots) != len(leading) or not all(
        slot.isupper() or word in slot.split("|") for slot, word in values.items()
    ):
        return None
    for part in pattern.split()[len(slots) :]:
        names, _, slot = part.removeprefix("!").partition("=")
        places = [place for place, word in enumerate(rest) if _option_name(word) in names.split("|")]
        if len(places) != (part[0] != "!"):
            return None
        for place in places:
            values[slot] = _attached(rest.pop(place))
            if slot and not values[slot] and rest[place:] and rest[place][:1] != "-":
                values[slot] = rest.pop(place)
            if bool(slot) != bool(values[slot]):
                return None
    return [*(re.sub("[A-Z]+", lambda name: values[name[0]], part) for part in template.split()), *rest]


def _with_own_command(words: list[str], known_count: int) -> list[str] | None:
    """Return the words after applying the longest row that covers the first unknown word; None without such a row."""
    if words[known_count : known_count + 1] == ["help"]:
        return [*words[:known_count], *takewhile(lambda word: word[:1] != "-", words[known_count + 1 :]), "--help"]
    command = tuple(takewhile(lambda word: word[:1] != "-", words[:_LONGEST_ROW]))
    for length in range(len(command), known_count, -1):
        meaning = KNOWN_WORDS.get(command[:length])
        if isinstance(meaning, Advice):
            raise UsageError(f"No such command {' '.join(command[known_count:length])!r}.", meaning.hint)
        if isinstance(meaning, str):
            options = locate(tree(), meaning.split()).command.get("options", {})
            own = {name: option["value"] is not None for name, option in options.items()}
            given = _with_own_options(command[:length], words[length:], own, is_borrowed=True)
            return [*_without_options(meaning, own.keys() & map(_option_name, given)), *given]
    return None


def _without_options(line: str, options: Collection[str]) -> list[str]:
    """Return the words of a row's line up to the first of these options, whose typed values replace the row's."""
    return list(takewhile(lambda word: word not in options, line.split()))


def _with_usual_verb(path: list[str], words: list[str]) -> list[str]:
    """Return the words with the usual verb in place of a synonym; empty if none fits. Before its noun, only a verb that
    reads is taken, because the options of kafkactl's changes differ."""
    typed_noun = "" if path else "".join(words[1:2])
    noun, rest = path or [str(KNOWN_WORDS.get((typed_noun,), typed_noun))], words[1 if path else 2 :]
    for verb in SYNONYMS if path else ("list", "describe"):
        if words[0] in (verb, *SYNONYMS[verb]):
            meant = "list" if typed_noun.endswith("s") else verb
            if meant in locate(tree(), noun).command.get("commands", {}) or (*noun, meant) in KNOWN_WORDS:
                return [*noun, meant, *rest]
    return []


def _with_command_first(path: list[str], words: list[str]) -> list[str]:
    """Return the words with the leading options that choose a cluster behind the command; empty without a command."""
    count = 0
    while words[count:] and _option_name(words[count]) in _CLUSTER_OPTIONS:
        count += 1 + (words[count] in _CLUSTER_OPTIONS)
    options, command = words[:count], [*path, *words[count:]]
    if not words[count:] or words[count].startswith("-"):
        return []
    length = len(unnested(locate(tree(), command).path))
    if replaced := _with_own_line(command) or _with_own_command(command, length):
        return [*options, *replaced]
    command, length = unnested(command), max(length, len(path) + 1)
    return [*command[:length], *options, *command[length:]]


def _meant(path: list[str], words: list[str]) -> str:
    """Return a hint at the commands that have the first word, or a synonym, as their verb; empty if there is none."""
    root = tree()
    script = words[0].removesuffix(".sh")
    if not path and script.startswith("kafka-"):
        return f"run Apache Kafka's scripts with `logctl apache {script}`"
    verbs = {words[0], *(verb for verb, others in SYNONYMS.items() if words[0] in others)}
    commands = [command for command in _commands_below(root, ()) if command[-1] in verbs]
    if path:
        noun = locate(root, path).path
    else:  # the verb may precede its noun
        noun = tuple(str(KNOWN_WORDS.get((word,), word)) for word in words[1:2])
    below_noun = [command for command in commands if command[:-1] == noun]
    exact = [command for command in commands if command[-1] == words[0]]
    elsewhere = commands if not path else exact if len(exact) == 1 else []
    lines = [f"`logctl {' '.join(command)}`" for command in (below_noun or elsewhere)[:_FEW]]
    return f"did you mean {' or '.join(filter(None, (', '.join(lines[:-1]), lines[-1])))}?" if lines else ""


def _commands_below(group: dict[str, Any], path: tuple[str, ...]) -> Iterator[tuple[str, ...]]:
    for word, command in group.get("commands", {}).items():
        if path:
            yield (*path, word)
        yield from _commands_below(command, (*path, word))


def _for_option_of_group(path: list[str], words: list[str]) -> str:
    """Return the hint for an option in place of a verb, as Apache's scripts have it: `topic --list`."""
    for verb in (word.removeprefix("--") for word in words if word.startswith("--")):
        meaning = KNOWN_WORDS.get((*path, verb))
        if isinstance(meaning, Advice):
            return meaning.hint
        if isinstance(meaning, str) and path:
            return f"did you mean `logctl {meaning}`?"
        if verb in locate(tree(), path).command.get("commands", {}) and path:
            return _meant(path, [verb])
    return f"options follow the command; `{' '.join(['logctl', *path])} --help` lists the commands"


# -- options -----------------------------------------------------------------------------------------------------------


def _options_of(command: Any) -> dict[str, bool]:
    """Return whether each option of a command, hidden or not, takes a value."""
    options = [parameter for parameter in command.params if parameter.param_type_name == "option"]
    return {name: not option.is_flag for option in options for name in (*option.opts, *option.secondary_opts)}


def _option_name(word: str) -> str:
    """Return the option of a word without an attached value: `--partitions=3`, `-p3`."""
    return word[:2] if word[:1] == "-" and word[1:2] != "-" else word.partition("=")[0]


def _with_own_options(
    path: Sequence[str], arguments: list[str], own: Mapping[str, bool], *, is_borrowed: bool = False
) -> list[str]:
    """Return the arguments with the command's options in place of known options. The values of options stay as they
    are: `--key --force` sends the key `--force`. `is_borrowed`: the path is another tool's command, and only the rows
    of that command apply."""
    command = ["list" if word == "ls" else word for word in path]
    entities: list[tuple[str, str]] = []
    replaced: list[str] = []
    words = deque(arguments)
    while words and words[0] != "--":
        option = _option_name(word := words.popleft())
        general = None if is_borrowed or option in own else KNOWN_WORDS.get((option,))
        meaning = KNOWN_WORDS.get((*command, option), general) if option[:1] == "-" else None
        if command[:1] == ["quota"] and option in _ENTITY_OPTIONS:
            entities.append((option, _attached(word) or "".join(_taken(words, _ENTITY_OPTIONS[option]))))
        elif isinstance(meaning, str) and not is_borrowed and meaning.split()[0] not in own:
            replaced.append(word)
        else:
            replaced += _replacement(word, meaning, words, own)
    return [*replaced, *_entity_flags(entities), *words]


def _replacement(word: str, meaning: Meaning | None, following: deque[str], own: Mapping[str, bool]) -> list[str]:
    """Return the words for an option and its value, which is taken from the following words. Raises UsageError."""
    is_bare = word == _option_name(word)
    if isinstance(meaning, ByValue):
        value = next(iter(following), "") if is_bare else _attached(word)
        entries = value.split(meaning.separator) if meaning.separator else [value]
        found = [words for entry in entries for words in islice(_cases_of(meaning, entry), 1)]
        if len(found) == len(entries):
            _taken(following, is_bare)
            return list(chain(*found))
        if isinstance(meaning.otherwise, Advice):
            raise UsageError(f"the value of {_option_name(word)} has no equivalent in logctl", meaning.otherwise.hint)
        meaning = meaning.otherwise
    if isinstance(meaning, Advice):
        raise UsageError(f"No such option: {_option_name(word)}", meaning.hint)
    if isinstance(meaning, Unneeded) and (meaning.takes_value or is_bare):
        _taken(following, meaning.takes_value and is_bare)
        return []
    if not isinstance(meaning, str):
        return [word, *_taken(following, own.get(word, False))]
    if is_bare:
        return [*meaning.split(), *_taken(following, own.get(meaning, False))]
    return [f"{meaning.split()[0]}={_attached(word)}"]


def _cases_of(row: ByValue, value: str) -> Iterator[list[str]]:
    for pattern, template in row.cases.items():
        if match := re.fullmatch(pattern, value, re.DOTALL):
            yield [match.expand(part) for part in template.split()]


def _attached(word: str) -> str:
    return word.removeprefix(_option_name(word)).removeprefix("=")


def _taken(words: deque[str], is_wanted: bool) -> list[str]:
    return [words.popleft()] if is_wanted and words else []


def _entity_flags(given: Sequence[tuple[str, str]]) -> Iterator[str]:
    """`--entity-type users --entity-name alice` as `--user alice`; without a name, the default of all users."""
    types = [value for option, value in given if option == "--entity-type"]
    names = [value for option, value in given if option == "--entity-name"]
    for kind, name in zip_longest(types, names):
        option = _ENTITIES.get(kind, "--entity-type")
        yield from (option, name) if name is not None else (f"{option}-defaults",)
