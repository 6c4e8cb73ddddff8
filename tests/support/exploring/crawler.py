"""Runs the examples in the help of the commands, and parses each output format. Changes get --dry-run."""

import csv
import io
import json
import re
import shlex
from itertools import islice
from pathlib import Path

import jsonschema
import yaml
from support.command_runner import run_command
from support.exploring.scene import log_step, logctl

from logctl.admin.listings.schema import schema_of
from tools.cli_page import commands

SKIPPED = re.compile(
    r"(up|down|dash|apache|completion|connector|mirror|tls|help|token)\b|engine install|service (?!list)|sql \w"
    r"|node (?!list|describe|drain|undrain|fill|demote)|context (?!list|show)|cluster quorum-"
    r"|metrics (run|setup)|compact watch|record perf|playbook rehearse"
)
"""Commands that install or start programs, run for long, or need other machines, other services or a login."""
_OWN_WORDS = {
    r"/mnt/": "",
    r"file:/run/\S+": "env:ALICE_PASSWORD",
    r" (--watch|-C|-b|-o|--for|--idle) \S+| >.*| --dry-run| --wait| INTERVAL 100": "",
    r"lint state/.*": "lint orders.yaml",
    r" kafka/": " orders.yaml",
    r"SELECT customer,": "SELECT customer AS name,",
    r"4,5,6": "1,2",
    r"(node \w+) 4": r"\1 3",
    r"create (orders|alice)": "create fresh",
    r"delete billing-canary": "delete archive",
}
"""Fits an example to the scene."""
_ENDLESS = {"--follow", "--share-group", "--watch", "--wait"}
_UNTRIED = _ENDLESS | {
    "--help", "--bootstrap-server", "--context", "--command-config", "--command-property", "--timeout", "--output",
    "--registry", "--connect", "--store", "--store-config", "--tier", "--to-bootstrap", "--from-bootstrap", "--engine",
    "--flink",
}  # fmt: skip
_VALUES = {
    "matching|PATTERN": "pay*", "context": "local", "principal": "User:bob", "topic|TOPIC": "payments",
    "STATE": "stable", "group": "archive", ">DURATION": ">1d", ">N": ">9999", "DURATION": "1s", "TIME": "1m",
    "RATE|SIZE": "1MiB", "OPERATION": "write", "NAME=VALUE": "segment.ms=2d", "BROKER=": "1=2", "BROKER,": "1,2",
    "FILE|DIR|PATH": "other.txt", "TITLE": "name", "": "1",
}  # fmt: skip
"""A pattern of an option's name and placeholder -> the value to try."""
_FILES = {
    "acls.yaml": "acl export",
    "quotas.yaml": "quota export",
    "orders.yaml": "state export --kind topics --topic orders --owner orders",
    "orders.txt": "topic list -o name",
    "other.txt": "topic list -o name",
}


def crawl(scene, tries_options):
    """Return the faults, and the commands whose formats were parsed. `tries_options`: also run each option, and
    the examples after the first that works."""
    prepare()
    faults, parsed = [], []

    def run(*words):
        log_step(shlex.join(words))
        done = run_command(*words)
        if re.search("internal error|Traceback", done.err):
            faults.append(f"{shlex.join(words)}: {done.err}")
        return done

    for command in commands():
        name = command.path.removeprefix("logctl ")
        if SKIPPED.match(name):
            continue
        options = options_of(command)
        examples = (words for words in examples_of(command, options) if _has_result(run(*words)))
        working = list(islice(examples, None if tries_options else 1))
        if working and "--output" in options:
            parsed.append(name)
            seen = ("table", "wide") if command.changes else ("table",)
            results = {form: run(*working[0], "-o", form) for form in _choices(options["--output"]) if form not in seen}
            faults += [f"{shlex.join(working[0])} {fault}" for fault in _format_faults(command, results)]
        for flag in sorted(options.keys() - _UNTRIED - set(working[0])) if working and tries_options else ():
            run(*working[0], flag, *_value(flag, options[flag]))
    return faults, parsed


def prepare():
    Path("backup").mkdir()
    logctl("backup create --store backup --topic orders -y")
    for name, line in _FILES.items():
        Path(name).write_text(logctl(line))
    steps = [{"change": "topic create", "with": {"topic": "scratch"}}]
    Path("restart.yaml").write_text(yaml.safe_dump({"name": "scratch", "description": "A topic.", "steps": steps}))
    logctl("playbook run restart.yaml -y")
    logctl("quota set consumer_byte_rate=900KiB --client reports -y")


def options_of(command):
    """Return the visible options by their first long name."""
    long_names = ((option, [name for name in option.opts if name.startswith("--")]) for option in command.click.params)
    return {names[0]: option for option, names in long_names if names and not option.hidden}


def examples_of(command, options):
    for line in re.findall(rf"(?m)^ +(?:.*\| )?({command.path}\b.*)", command.click.help):
        for pattern, own in _OWN_WORDS.items():
            line = re.sub(pattern, own, line)
        words = shlex.split(line)[1:]
        if _ENDLESS.isdisjoint(words):
            yield words + ["--dry-run"] * ("--dry-run" in options)


def _has_result(done):
    return done.code in (0, 3) or bool(done.data)


def _choices(option):
    return option.metavar.split("|") if "|" in (option.metavar or "") else list(getattr(option.type, "choices", ()))


def _value(flag, option):
    fitting = (value for pattern, value in _VALUES.items() if re.search(pattern, f"{flag} {option.metavar}"))
    return [] if option.is_flag else _choices(option)[-1:] or [next(fitting)]


def _format_faults(command, results):
    for form, done in results.items():
        try:
            assert done.code != 2, done.err
            _parse(command, form, results)
        except (AssertionError, ValueError, yaml.YAMLError, csv.Error, jsonschema.ValidationError) as error:
            yield f"-o {form}: {str(error)[:200]}; stdout {done.data[:200]!r}, stderr {done.err[-200:]!r}"


def _parse(command, form, results):
    """Raise an error if the output is not in the format."""
    done = results[form]
    if form == "json":
        is_stream = command.path.endswith(" consume")
        validator = jsonschema.Draft202012Validator(schema_of(command.listing) if command.listing else {})
        for text in done.out.splitlines() if is_stream else [done.out]:
            validator.validate(json.loads(text, parse_constant=int))  # NaN is no JSON
    elif form == "yaml":
        assert isinstance(yaml.safe_load(done.out), dict | list), "no document"
    elif form == "csv":
        header, *rows = _rows(done.out)
        assert not any(" " in title for title in header), "no header"
        assert all(len(row) == len(header) for row in rows), "rows of different lengths"
    elif form == "name" and command.changes:
        header, *rows = _rows(results["csv"].out)
        column = header.index("name") if "name" in header else 0
        assert done.out.splitlines() == [row[column] for row in rows], "other names than in CSV"


def _rows(text):
    return list(csv.reader(io.StringIO(text), strict=True))
