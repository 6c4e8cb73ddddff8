"""Writes what is generated from the commands: docs/reference/cli.md, a page for each noun, docs/schemas/ and the
tree that completion reads. Run as a program it writes docs/reference/settings.md too.

    python -m tools.cli_page
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from functools import cache
from itertools import groupby
from pathlib import Path
from statistics import mode
from typing import Any, NamedTuple

import typer

from logctl.admin.changes.registry import CatalogueEntry, entries_of, nouns
from logctl.admin.command_nesting import PARENTS, nested, unnested
from logctl.admin.listings.schema import schema_of
from logctl.cli.completion.complete import TREE
from logctl.cli.help_screens import split_help
from logctl.cli.known_words import KNOWN_LINES, KNOWN_WORDS
from logctl.cli.main import first_sentence, whole
from logctl.cli.shell.command import FLAG_NAMES
from tools import completion_tree, page_tables, settings_page
from tools.tables.python import method_paragraphs

DOCS = Path(__file__).parents[1] / "docs"
INDEX = DOCS / "reference" / "cli.md"
PAGES = DOCS / "reference" / "cli"
SCHEMAS = DOCS / "schemas"

_HEAD = """\
# Commands

Generated from the help of the commands by `tools/cli_page.py`; a test checks that it is current.
`logctl NOUN VERB --help` prints a command's summary, examples and main options; `logctl help NOUN VERB` has everything.
[Apache's scripts](apache-scripts.md) lists the command for each script of Apache Kafka.

Data goes to stdout, messages go to stderr.

| Exit code | Meaning |
| --- | --- |
| 0 | done, or nothing to do |
| 1 | the cluster refused, the result could not be verified, a check failed, or stdout could not be written |
| 2 | wrong options, context or file |
| 3 | the plan has changes (with `--exit-code`) |
| 4 | partly done; each failed item is listed |
| 5 | not confirmed, or refused by a guard |
| 6 | still in progress, or the outcome is unknown |
| 7 | no broker could be reached |
| 8 | not authenticated or not authorised |
| 9 | the cluster changed since the preview |
| 130 | interrupted |

Listings have six formats (`-o`):

| Format | Content |
| --- | --- |
| `table` | for people: `1.5 KiB`, `27 min 13 s`, `-` for unknown values. In a narrow terminal sentences wrap, names \
are shortened in the middle, and less important columns are left out and named on stderr; `--columns` selects columns |
| `wide` | the same with every column |
| `json`, `yaml` | documents with a published schema, linked from each command. JSON is UTF-8 whatever the locale |
| `csv` | every column of every item, in UTF-8: bytes, milliseconds and plain numbers, nothing for unknown values. \
A text that a spreadsheet would take for a formula (it begins with `=`, `+`, `-` or `@`) has an apostrophe in front. \
A file or a pipe gets line breaks and other control characters as they are, and only a terminal gets escapes |
| `name` | names only, one a line |

Times are ISO 8601 in UTC. `--watch`, where a command has this option, repeats the listing in the same format; JSON then
has one line a round.

Changes have the same formats. `table` and `wide` give sentences; in the other formats, stdout has only this data:

| Command | `json`, `yaml` | `csv` | `name` |
| --- | --- | --- | --- |
| a change | the result | `kind,name,now` for each resource | the changed resources |
| its dry run, and `state plan` | the plan, for `--plan` | `kind,name,before,after` | the resources that would change |
| `playbook run`, `resume`, `rollback` | the run | the run's row of `playbook history` | the run's id |
| their dry runs | as `playbook plan` | a row for each step | the steps' numbers |

The cells `now`, `before` and `after` hold JSON, and are empty where the resource does not exist. `playbook resume` of a
finished run prints that run, also with `--dry-run`.

## Sorting and filtering

`--sort` and `--filter` take the titles of columns, also those that only `-o wide` or CSV shows, and apply to every
format. The dashboard's `/` takes the same terms. A row must match every term.
`--columns` takes the same titles, for tables and CSV. Naming a column of a headline, as in
`logctl group lag --columns group,topic,lag`, gives one table without headlines.

    logctl topic size --filter 'size>1GB !test' --sort -size
    logctl group lag --summary --filter 'lag=0 state=empty' -o name

| Term | Keeps the rows |
| --- | --- |
| `pay`, `pay*`, `re:^pay.*v2$` | with this text, shell pattern or regular expression in a text column, in any case |
| `state=empty` | whose cell contains the text; `lag=-` finds unknown values |
| `records=0`, `lag>=5k` | by number, with `=`, `!=`, `<`, `<=`, `>` or `>=`; in a count, `k` is 1,000 |
| `size>10MB`, `time-lag>5m`, `dirty>50%` | by size, duration or percentage; a duration needs its unit |
| `last-write<2026-01-31` | by time, in UTC unless a zone is given |
| `readers=0`, `readers=none`, `readers>1` | by the number of groups that read the topic |
| `!TERM` | that do not match the term |

An unknown value sorts last, and matches neither a comparison nor its negation; stderr says how many rows were left out
for that reason. A lower bound such as `90+` matches `lag>50`, but not `lag=90`. An unlimited retention is longer than
every duration. A filter changes neither the exit code nor the totals.

Where items hold rows, as groups hold partitions in `group lag`, the rows of all items are sorted together, and each
item stands where its first row does. `--sort -total-lag` sorts by the group's own column. A filter keeps the matching
rows with their items; with `-o name` it may compare only the items' own columns.

## Failures in JSON

A command that fails before it has a result prints nothing on stdout. With `LOGCTL_JSON_FAILURES=1` and `-o json`, it
prints a document with the single field `failure`. The result of a change or a playbook run that fails later always has
that field. An incomplete listing has `complete` and `errors` instead. `record consume` and `sql` print only records and
rows. The message always goes to stderr as well.

`failure` has the fields `kind`, `message`, `hint`, `error` (Kafka's name of the error, if a broker returned one) and
`details` (a message for each failed part). Decide by `kind`, because messages may be reworded.

| `kind` | Exit code | Exception in [Python](python.md) | Meaning |
| --- | --- | --- | --- |
| `not-found` | 1 | `NotFound` | a named topic, group, user, subject or other resource does not exist |
| `already-exists` | 1 | `AlreadyExists` | the resource to create exists |
| `unsupported` | 1 | `Unsupported` | the cluster does not offer the request |
| `failed` | 1 | `OperationFailed`, the base of the three above | any other refusal |
| `usage` | 2 | `UsageError` | wrong options, context or file |
| `partial` | 4 | `PartialFailure` | some parts failed |
| `declined` | 5 | `Declined` | not confirmed, or refused by a guard |
| `timeout` | 6 | `DeadlineExceeded` | the outcome is unknown |
| `unreachable` | 7 | `Unreachable` | no server answered |
| `denied` | 8 | `AccessDenied` | not authenticated or not authorised |
| `stale` | 9 | `StalePlan` | the cluster changed since the preview |
| `cancelled` | 130 | `Cancelled` | the work was cancelled; Ctrl-C prints no failure document |

## Tracing requests

`--trace` prints a line to stderr when a connection attempt, TLS handshake, login or request ends. The line has the time
in UTC, the broker's address, the API and its version, the duration, and any error, also of single topics or partitions.
It never has a body or a secret. This is a part of `logctl topic describe absent --trace`:

```text
trace: 09:14:03.112Z 127.0.0.1:9092 connect 0.4 ms ok
trace: 09:14:03.115Z 127.0.0.1:9092 ApiVersions v3 2.1 ms ok
trace: 09:14:03.119Z 127.0.0.1:9092 Metadata v13 1.8 ms error: UNKNOWN_TOPIC_OR_PARTITION
```

Requests to a schema registry, Kafka Connect or Flink show their method and path. SSH commands and requests to object
stores, identity providers and metrics ports are not traced, nor are the requests of a node or a JVM that logctl starts.

| Command | `--trace` |
| --- | --- |
| a service, such as `mirror run` | works in the foreground and with `--systemd-unit`; refused with `--detach` |
| `dash` | refused; use `dash observe` |
| `connector describe` | also shows the stack traces of failed tasks |
| Apache's scripts that take `--bootstrap-server` | works |

Python programs get the same lines from a [logger](../guides/python.md#trace-requests).

## Durations and times

A duration is written `500ms`, `30s`, `5m`, `1d 12h`, `2 weeks` or `PT1H`. The unit `M` is refused, because it could
mean months. Settings other than retentions and compaction lags read `M` as minutes.

| Time | Meaning |
| --- | --- |
| `2026-01-31T12:00+01:00` | that time; without a zone, UTC |
| `12:00`, `12:00+01:00` | the last time that the clock showed this; without a zone, UTC |
| `now`, `2h`, `'2h ago'` | the present, or two hours before |
| `1700000000`, `1700000000000` | seconds (`date +%s`) or milliseconds since 1970 |

`--from` and `--to` read up to twelve digits as an offset, so write seconds as `@1700000000` there. A short number
means seconds ago in the `--since` and `--until` of histories and logs, and milliseconds since 1970 in `--time` and
`--timestamp`. Changes print how they read a time. Resets and trims refuse a date and time without a zone that is up to
14 hours in the future, because that is usually a local time.

## Sizes and partitions

`10MiB` and `10m` count in powers of 1024, and `10MB` in powers of 1000. A rate may end in `/s`.

`orders:0` and `orders:0,2` name partitions. A command that takes only whole topics refuses them.

## Repeated options

An option that lists something adds up, as in `--columns name --columns size`. An option that selects one thing, such as
`--user`, exits with 2 when it gets two values. Any other option keeps its last value, and a warning says so, except for
`-o`, `--timeout` and `--log-format`. A warning also names an option that has no effect beside another.

## Patterns

A pattern matches a whole name with `*`, `?`, `[a-z]` and `[!a-z]`; `[*]` is a literal `*`. An existing name always
matches itself. Only options that show *REGEX*, and Apache's scripts, take regular expressions.

Listings such as `topic describe` and `compact status` take a pattern in place of a name. A change takes exact names,
and exits with 2 for a pattern. Give the pattern to the following option, which may be repeated and adds to the named
topics. The result is one plan, with one preview, one confirmation and one entry in the journal.

| Change | Option | Selects among |
| --- | --- | --- |
| `topic alter`, `trim`, `delete`; `reassign move`, `cancel`; `partition elect`, `transfer-leader`; `logdir move`; \
`compact restore` | `--matching` | all topics except internal topics |
| `compact trigger` | `--matching` | compacted topics, except internal topics |
| `tier enable` | `--matching` | topics that are neither compacted nor internal |
| `tier disable`, `repair` | `--matching` | tiered topics |
| `reassign plan`, `execute` | `--topics-matching` | all topics except internal topics |
| `config set`, `unset`, `append`, `subtract` | `--topics-matching` | all topics; each internal topic gets a warning |
| `group reset`, `delete-offsets`, `clone-offsets` | `--topics-matching` | the topics in which each group has offsets, \
or those of `--from-file` |

The preview names the skipped topics, and warns if the change harms a topic with a service's state. `tier repair`, and
`--topic` of `reassign` and `backup`, also accept a pattern in place of a name; in `reassign` that includes internal
topics. `compact restore` and `group delete-offsets` report that such a pattern selects nothing, and exit with 0.

| Pattern | Result |
| --- | --- |
| matches only topics that the change skips | nothing to do, with the skipped topics; exit code 0 |
| matches nothing | a warning |
| ... and no topic is selected | exit code 1, except in `topic list`, `compact status`, `compact watch`, `state` \
and a running mirror |
| ... and a change or `mirror groups` selects no group | exit code 1; with `--if-exists` 0, also for topics |
| ... in `config`, `reassign --topic`, `stream reset`, `connector set` or `mirror verify` | exit code 1 |
| `.*cards`, `^a`, or another regular expression; for topics also `a,b` | exit code 2, with the shell spelling |
| `orders.*` | matches `orders.eu`, and warns if `orders` or `orders-v2` exists; `orders[.]*` does not warn |

"""

_COMMON_OPTIONS = """\
## Common options

Every command that connects to a cluster has the first six, every listing those about output, and every change those
about confirmation and plans. Exceptions are described with the command.

"""


_OTHER_SPELLINGS = """\
## Other spellings

The help shows only the preferred spelling. `ls` works for `list`, and `describe` for `show`. Each command's page lists
further names of an option after the preferred name. The following spellings work too.

| Preferred | Also accepted |
| --- | --- |
"""

_KNOWN_WORDS = """\
## Words of other tools

Words of rpk, kafkactl and Apache Kafka's scripts work where they mean the same. Others, such as `rebalance`, exit with
2 and name logctl's command. As in kafkactl, `reset offset` is a dry run without `--execute`. Other defaults are
logctl's: `consume` reads from the beginning, and stops at the end. `-b`, `-C` and `-X` may stand before the command.

"""


class Command(NamedTuple):
    path: str
    click: Any

    @property
    def listing(self) -> Any:
        return getattr(self.click.callback, "listing", None)

    @property
    def changes(self) -> bool:
        return hasattr(self.click.callback, "changes")

    @property
    def anchor(self) -> str:
        return self.path.replace(" ", "-")

    @property
    def noun(self) -> str:
        """The command's own first word, which names its page."""
        return unnested(self.path.split()[1:])[0]

    @property
    def schema_file(self) -> str:
        return f"{'-'.join(unnested(self.path.split()[1:]))}.json"


def _shown(*words: str) -> str:
    return " ".join(["logctl", *nested(words)])


@cache
def whole_app() -> Any:
    return typer.main.get_command(whole())


def commands() -> list[Command]:
    """Every command that is not hidden, in the order of the help."""
    return list(_below(whole_app(), ()))


def replaced_commands() -> list[Command]:
    """Return the hidden commands that have options of their own, and that exist for a playbook."""
    return [
        Command(_shown(noun, verb), command)
        for noun, group in whole_app().commands.items()
        for verb, command in getattr(group, "commands", {}).items()
        if "This command is not listed" in (command.help or "")
    ]


def _below(group: Any, path: tuple[str, ...]) -> Iterator[Command]:
    for name, one in group.commands.items():
        if one.hidden:
            continue
        if getattr(one, "invoke_without_command", True):
            yield Command(_shown(*path, name), one)
        if hasattr(one, "commands"):
            yield from _below(one, (*path, name))


def schemas() -> dict[str, str]:
    """File name -> the JSON schema of what that command prints with -o json, and those of playbooks and state files."""
    from tools.playbook_schema import playbook_schema
    from tools.state_schema import state_schema

    of_files = {"playbook.json": playbook_schema(), "state-file.json": state_schema()}
    return {name: json.dumps(schema, indent=2) + "\n" for name, schema in of_files.items()} | {
        one.schema_file: json.dumps(schema_of(one.listing), indent=2) + "\n"
        for one in [*commands(), *replaced_commands()]
        if one.listing is not None
    }


def index() -> str:
    """The whole of docs/reference/cli.md."""
    rows = "".join(
        f"| [{' '.join(nested([name]))}](cli/{name}.md) | {first_sentence(group.help or '')} |\n"
        for name, group in whole_app().commands.items()
        if not group.hidden
    )
    common = _COMMON_OPTIONS + "".join(_common_options())
    return f"{_HEAD}## Nouns\n\n| Command | Content |\n| --- | --- |\n{rows}\n{common}\n{_spellings()}"


def _spellings() -> str:
    """Return the sections on the spellings that work, and that the help does not show."""
    rows = []
    for entry in (entry for noun in nouns() for entry in entries_of(noun, CatalogueEntry).values()):
        if entry.replaced_by:
            rows.append(f"| `{entry.replaced_by}` | `{entry.name}`, with its own options |\n")
            continue
        rows += [f"| `{entry.name}` | `{entry.noun} {alias}` |\n" for alias in entry.aliases]
        for field in entry.fields:
            shown = field.about.value if field.positional else field.option
            rows += [f"| `{entry.name} {shown}` | `{flag}` |\n" for flag in field.about.also]
    return f"{_OTHER_SPELLINGS}{''.join(sorted(rows))}\n{_known_words()}"


def _known_words() -> str:
    """The section on the words of other tools that logctl accepts."""
    spellings: dict[str, list[str]] = {}
    for words, meaning in KNOWN_WORDS.items():
        if isinstance(meaning, str):
            command = words[:-1] if words[-1].startswith("-") else ()
            spellings.setdefault(" ".join([*command, meaning]), []).append(f"`{' '.join(words[len(command) :])}`")
    for pattern, line in KNOWN_LINES.items():
        parts = (part.split("|")[-1 if part[0] == "-" else 0] for part in pattern.split() if part[0] != "!")
        spellings.setdefault(line, []).append(f"`{' '.join(parts)}`")
    rows = "".join(f"| `{meaning}` | {', '.join(words)} |\n" for meaning, words in sorted(spellings.items()))
    return f"{_KNOWN_WORDS}| logctl | Also accepted |\n| --- | --- |\n{rows}"


def pages() -> dict[str, str]:
    """File name in docs/reference/cli/ -> the page of a noun."""
    return {f"{noun}.md": _page(noun, list(found)) for noun, found in groupby(commands(), lambda one: one.noun)}


def _page(noun: str, found: list[Command]) -> str:
    common = "Options that many commands share, exit codes and output formats: [Commands](../cli.md).\n"
    if noun in PARENTS:
        common += f"\n`{PARENTS[noun]}` may be left out: existing scripts and systemd units begin with `{noun}`.\n"
    if links := [f"[{_shown(word)}]({word}.md)" for word, parent in PARENTS.items() if parent == noun]:
        common += f"\nOn pages of their own: {', '.join(links)}.\n"
    if found[0].path == _shown(noun):
        return _section(found[0], "#") + f"\n{common}" + "".join(f"\n{_section(one, '##')}" for one in found[1:])
    group = whole_app().commands[noun]
    contents = "".join(f"- [{one.path}](#{one.anchor}): {first_sentence(one.click.help or '')}\n" for one in found)
    sections = "\n".join(_section(one, "##") for one in found)
    return f"# {_shown(noun)}\n\n{_prose(group.help or '')}\n{common}\n{contents}\n{sections}"


@cache
def _common_options() -> list[str]:
    """The lines of the options that many commands share, each with its most frequent help text."""
    options = [parameter for command in commands() for parameter in command.click.params]
    return [mode(_option(option) for option in options if option.name == name) for name in FLAG_NAMES]


def _section(one: Command, level: str) -> str:
    own = [parameter for parameter in one.click.params if not getattr(parameter, "hidden", False)]
    arguments = [parameter for parameter in own if parameter.param_type_name == "argument"]
    options = [p for p in own if p.param_type_name == "option" and _option(p) not in _common_options()]
    usage = " ".join([one.path, "[OPTIONS]", *(_metavar(parameter) for parameter in arguments)])
    parts = [f"{level} {one.path}\n\n", _prose(one.click.help or ""), f"\nUsage: `{usage}`\n"]
    parameters = [_argument(parameter) for parameter in arguments] + [_option(parameter) for parameter in options]
    if parameters:
        parts.append("\n" + "".join(parameters))
    if one.listing is not None:
        name = one.schema_file
        titles = ", ".join(column.title.lower() for column in one.listing.columns)
        parts.append(f"\nColumns: {titles}. JSON: [schemas/{name}](../../schemas/{name}).\n")
    if method := method_paragraphs().get(one.anchor):
        parts.append(f"\n{method}\n")
    return "".join(parts)


def _prose(help_text: str) -> str:
    """The command's own help; what stands behind \\b is an example and stays as it is."""
    blocks = "\n\n".join(split_help(help_text)).split("\b")
    text = blocks[0].strip() + "\n"
    for block in blocks[1:]:
        head, _, rest = block.strip("\n").partition("\n")
        example, _, after = rest.partition("\n\n")
        text += f"\n{head.strip()}\n\n" + "".join(f"    {line.strip()}\n" for line in example.splitlines())
        text += f"\n{after.strip()}\n" if after.strip() else ""
    return text


def _argument(parameter: Any) -> str:
    return f"- `{_metavar(parameter)}`: {_help(parameter)}\n"


def _metavar(parameter: Any) -> str:
    return parameter.metavar or parameter.name.upper()


def _option(parameter: Any) -> str:
    names = ", ".join(f"`{name}`" for name in [*parameter.opts, *parameter.secondary_opts])
    value = ""
    if not parameter.is_flag:
        choices = getattr(parameter.type, "choices", None)
        shown = "|".join(getattr(one, "value", one) for one in choices) if choices else parameter.metavar
        value = f" *{shown or parameter.type.name}*"
    return f"- {names}{value}: {_help(parameter)}\n"


def _help(parameter: Any) -> str:
    text = re.sub(r"\s+", " ", parameter.help or "").strip()
    envvar = getattr(parameter, "envvar", None)
    default = parameter.default
    if isinstance(default, str) and default and not getattr(parameter, "is_flag", False):
        text += f" Default: {getattr(default, 'value', default)}."
    return text + (f" Environment: `{envvar}`." if envvar else "")


def write() -> None:
    INDEX.write_text(index(), encoding="utf-8")
    _write_folder(PAGES, pages())
    _write_folder(SCHEMAS, schemas())
    TREE.write_text(completion_tree.text_of(completion_tree.command_tree()), encoding="utf-8")


def _write_folder(folder: Path, texts: Mapping[str, str]) -> None:
    """Write the files, and remove every other one from the folder."""
    folder.mkdir(exist_ok=True)
    for stale in set(folder.iterdir()) - {folder / name for name in texts}:
        stale.unlink()
    for name, text in texts.items():
        (folder / name).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    write()
    settings_page.write()
    page_tables.write()
