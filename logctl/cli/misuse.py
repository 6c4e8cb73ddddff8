"""What a command line that the parser refuses means: another command line, or an error that names the right command."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from itertools import islice, takewhile, zip_longest
from typing import Any, Final

from logctl.admin.command_nesting import unnested
from logctl.cli.completion.complete import locate, tree
from logctl.cli.known_words import KNOWN_WORDS, SYNONYMS, Advice, Unneeded
from logctl.common.errors import UsageError

_UNKNOWN: Final = re.compile(r"(No such command '(.*?)'\.)")
_ENTITIES: Final = {"users": "--user", "clients": "--client", "ips": "--ip"}
_ENTITY_OPTIONS: Final = {"--entity-type": True, "--entity-name": True, "--entity-default": False}
_LONGEST_ROW: Final = 3
_FEW: Final = 4


def corrected(arguments: Sequence[str], error: Any) -> list[str]:
    """Return the arguments with logctl's words in place of the known words that the parser has refused with `error`.
    Raises UsageError with a hint at what to write instead."""
    context = getattr(error, "ctx", None)
    typed_path = context.command_path if context else " ".join(["logctl", *locate(tree(), arguments).path])
    path, words = unnested(typed_path.split()[1:]), unnested(arguments)
    sentence, hint = error.format_message(), ""
    if unknown := _UNKNOWN.match(sentence):
        if (replaced := _with_own_command(words, len(path), unknown[1])) is not None:
            return replaced
        if hint := _meant(path, words[len(path) :]):
            sentence = unknown[1]
    elif context and type(error).__name__ == "NoSuchOption":
        replaced = [*path, *_with_own_options(path, words[len(path) :], _options_of(context.command))]
        if replaced != words:
            return replaced
        if hasattr(context.command, "commands") and not context.command.invoke_without_command:
            hint = _for_option_of_group(path, words[len(path) :])
    raise UsageError(sentence, hint or f"see `{typed_path} --help` for the usage")


# -- commands ----------------------------------------------------------------------------------------------------------


def _with_own_command(words: list[str], known_count: int, sentence: str) -> list[str] | None:
    """Return the words after applying the longest row that covers the first unknown word; None without such a row."""
    if words[known_count : known_count + 1] == ["help"]:
        return [*words[:known_count], *takewhile(lambda word: word[:1] != "-", words[known_count + 1 :]), "--help"]
    command = tuple(takewhile(lambda word: word[:1] != "-", words[:_LONGEST_ROW]))
    for length in range(len(command), known_count, -1):
        meaning = KNOWN_WORDS.get(command[:length])
        if isinstance(meaning, Advice):
            raise UsageError(sentence, meaning.hint)
        if isinstance(meaning, str):
            for option in map(_option_name, takewhile(lambda word: word != "--", words[length:])):
                if option[:1] == "-" and isinstance(clash := KNOWN_WORDS.get((*command[:length], option)), Advice):
                    raise UsageError(f"`{' '.join(command[:length])}` does not take {option}", clash.hint)
            return [*meaning.split(), *words[length:]]
    return None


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


def _with_own_options(path: list[str], arguments: list[str], own: dict[str, bool]) -> list[str]:
    """Return the arguments with the command's options in place of known options. The command's own options and the
    values of options stay as they are: `--key --force` sends the key `--force`."""
    command = ["list" if word == "ls" else word for word in path]
    entities: list[tuple[str, str]] = []
    replaced: list[str] = []
    words = iter(arguments)
    for word in words:
        if word == "--":
            return [*replaced, *_entity_flags(entities), word, *words]
        option = _option_name(word)
        attached = word.removeprefix(option).removeprefix("=")
        meaning = KNOWN_WORDS.get((*command, option), KNOWN_WORDS.get((option,))) if option[:1] == "-" else None
        if option in own:
            replaced += [word, *islice(words, own[option] and word == option)]
        elif path[:1] == ["quota"] and option in _ENTITY_OPTIONS:
            entities.append((option, attached or "".join(islice(words, _ENTITY_OPTIONS[option]))))
        elif isinstance(meaning, Advice):
            raise UsageError(f"No such option: {option}", meaning.hint)
        elif isinstance(meaning, Unneeded) and (meaning.takes_value or word == option):
            list(islice(words, meaning.takes_value and word == option))
        elif isinstance(meaning, str) and (new := meaning.split()[0]) in own:
            if word == option:
                replaced += [*meaning.split(), *islice(words, own[new] and meaning == new)]
            else:
                replaced.append(f"{new}={attached}")
        else:
            replaced.append(word)
    return [*replaced, *_entity_flags(entities)]


def _entity_flags(given: Sequence[tuple[str, str]]) -> Iterator[str]:
    """`--entity-type users --entity-name alice` as `--user alice`; without a name, the default of all users."""
    types = [value for option, value in given if option == "--entity-type"]
    names = [value for option, value in given if option == "--entity-name"]
    for kind, name in zip_longest(types, names):
        option = _ENTITIES.get(kind, "--entity-type")
        yield from (option, name) if name is not None else (f"{option}-defaults",)
