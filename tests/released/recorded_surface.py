"""Reads and writes `surface.txt`, the part of the surface that the manual showed when the file was recorded.

A line is `SUBJECT: NAME, NAME(TRAIT|TRAIT)`; `surface.py` explains the traits. `+GROUP` stands for the options of the
line `options GROUP`. In a trait, the characters of this syntax are written as in a URL.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Final
from urllib.parse import quote, unquote

from released.surface import Names, Surface, commands, shell

from logctl.admin.command_nesting import nested

FILE: Final = Path(__file__).with_name("surface.txt")
_GROUPS: Final = {
    "cluster": ("topic list", "-b --bootstrap-server -C --context --command-config -X --command-property --trace"),
    "listing": ("topic list", "-o --output --columns --sort --filter --no-headers --schema"),
    "change": ("topic delete", "-o --output -y --yes --confirm --override-rules --dry-run -v --verbose --exit-code"),
}
"""A group of options that many commands share -> a command that has them, and the options."""
_SHOWN_WHOLE: Final = ("spelling ", "file ", "change ", "exit codes", "settings client")
"""The subjects that generated pages and schemas list whole. For client properties, the manual refers to the names of
Apache Kafka and librdkafka."""
_PYTHON_PAGES: Final = {
    r"Node|SchemaRegistry|logctl\.embedded": ("guides/testing.md",),
    r"RemoteNodes|inventory|logctl\.admin": ("guides/remote.md",),
    r"logctl\.api\.rows|kafka\.": ("reference/python.md", "reference/cli/"),
    r"": ("reference/python.md", "guides/python.md", "reference/cli.md"),
}
"""The beginning of a Python name -> the beginnings of the paths of the pages that describe it."""


def read() -> Surface:
    """Return the recorded surface."""
    found: Surface = {}
    for line in FILE.read_text(encoding="utf-8").splitlines():
        if line.startswith("#"):
            continue
        subject, _, entries = line.partition(":")
        names = found[subject] = {}
        for entry in filter(None, entries.strip().split(", ")):
            name, _, traits = entry.removesuffix(")").partition("(")
            if name.startswith("+"):
                names |= found[f"options {name[1:]}"]
            else:
                names[name] = [unquote(trait) for trait in traits.split("|") if trait]
    return {subject: names for subject, names in found.items() if not subject.startswith("options ")}


def write(surface: Surface, origin: str) -> None:
    """Record the surface. `origin` names its commit or release in the first line."""
    groups = {
        group: {option: surface[f"command {command}"][option] for option in options.split()}
        for group, (command, options) in _GROUPS.items()
    }
    lines = [f"# The names in the manual of {origin}. Written by make.py; test_surface.py lists intended breaks."]
    lines += [_line(f"options {group}", options) for group, options in groups.items()]
    for subject, names in sorted(surface.items()):
        for group, options in groups.items():
            if all(names.get(option) == traits for option, traits in options.items()):
                names = {name: traits for name, traits in names.items() if name not in options} | {f"+{group}": []}
        lines.append(_line(subject, names))
    FILE.write_text("\n".join(lines) + "\n", encoding="utf-8")
    assert read() == surface


def _line(subject: str, names: Names) -> str:
    def escaped(trait: str) -> str:
        return re.sub(r"[%|,\n]", lambda found: quote(found[0]), trait)

    entries = [f"{name}({'|'.join(map(escaped, traits))})" if traits else name for name, traits in names.items()]
    return f"{subject}: {', '.join(entries)}".rstrip()


# -- the manual --------------------------------------------------------------------------------------------------------


def shown_in_manual(surface: Surface, root: Path) -> Surface:
    """Return the names of the surface that `README.md` and `docs/` in this folder show."""
    pages = {
        path.relative_to(root).as_posix().removeprefix("docs/"): path.read_text(encoding="utf-8")
        for path in (root / "README.md", *sorted(root.glob("docs/**/*.md")), *root.glob("docs/schemas/*.json"))
    }
    manual = "\n".join(pages.values())
    found = dict(_shown_commands(surface, pages))
    for subject, names in surface.items():
        kind, _, title = subject.partition(" ")
        if subject.startswith(_SHOWN_WHOLE):
            found[subject] = found.get(subject, {}) | names
        elif kind == "json" and _schema(title.rpartition(" ")[0], pages):
            found[subject] = names
        elif kind == "csv" and (schema := _schema(title, pages)):
            found[subject] = _among(names, (_section(title, pages) + schema).replace("-", "_"))
        elif kind == "registry":  # the manual says that the query parameters are Confluent's
            found |= {subject: names} if not title.endswith(" /") else {}
        elif kind in ("metric", "setting") and title in _words(manual):
            found[subject] = names if f"| `{title}` |" in pages["reference/settings.md"] else {}
        elif kind == "python":
            found |= _shown_in_python(subject, names, pages)
        elif kind not in ("command", "json", "csv", "metric", "setting"):
            found[subject] = _among(names, manual)
    return found


@cache
def _words(text: str) -> set[str]:
    """Return the words of a text, such as `--dry-run` and `retention.ms`, and the parts between their dots."""
    words = {word.rstrip(".") for word in re.findall(r"[\w.-]+", text)}
    return words | {part for word in words for part in word.split(".")}


def _among(names: Names, text: str) -> Names:
    return {name: traits for name, traits in names.items() if name in _words(text)}


def _schema(command: str, pages: dict[str, str]) -> str:
    """Return the published schema of the command's output; empty without one."""
    return pages.get(f"schemas/{command.replace(' ', '-')}.json", "")


def _section(command: str, pages: dict[str, str]) -> str:
    """Return the command's section in the reference; empty for a hidden command."""
    heading = " ".join(["logctl", *nested(command.split())])
    page = pages.get(f"reference/cli/{command.split()[0]}.md", "")
    return "".join(re.findall(rf"(?ms)^#+ {heading}$(.*?)(?=^## logctl |\Z)", page))


def _shown_commands(surface: Surface, pages: dict[str, str]) -> Iterator[tuple[str, Names]]:
    """Yield each command with the options in its section, the common options, and those on a line that names it. A
    hidden command "with its own options" has the options of its help. Any other hidden command, such as `topic ls`,
    counts as a spelling."""
    lines = [line for text in pages.values() for line in text.replace("\\\n", " ").splitlines() if "-" in line]
    reference = pages["reference/cli.md"]
    common = reference.partition("## Common options")[2].partition("\n## ")[0] + " --version"
    spellings: Surface = {}
    for path, command in commands(shell()):
        names = surface[f"command {path or 'logctl'}"]
        noun, _, verb = path.rpartition(" ")
        if command.hidden and f"`{path}`, with its own options" in reference:
            hidden = {name for one in command.params if one.hidden for name in one.opts}
            yield f"command {path}", {name: traits for name, traits in names.items() if name not in hidden}
        elif command.hidden:
            script = verb.removesuffix(".sh") if noun == "apache" else None
            if verb == "ls" or f"`{path}`" in reference or (script and script in pages["reference/apache-scripts.md"]):
                spellings.setdefault(f"spelling {path.split()[0]}", {})[path] = []
        else:
            about = [line for line in lines if path in line] if path else []
            text = " ".join([common, _section(path or "logctl", pages), *about])
            arguments = {name: traits for name, traits in names.items() if name.startswith("#")}
            yield f"command {path or 'logctl'}", arguments | _among(names, text)
    yield from spellings.items()


def _shown_in_python(subject: str, names: Names, pages: dict[str, str]) -> Surface:
    """Return the subject with the names that its pages show as code; nothing if they do not show the subject."""
    title = subject.removeprefix("python ")
    paths = next(paths for beginning, paths in _PYTHON_PAGES.items() if re.match(beginning, title))
    code = _code("\n".join(text for path, text in pages.items() if path.startswith(paths)))
    if title.startswith("kafka."):
        if title.endswith("()"):
            return {subject: names} if title.removesuffix("()") in _words(code) else {}
        return {subject: {name: [] for name in names if f"{title}.{name}" in _words(code)}}
    is_shown = title.startswith("logctl.") or title.removesuffix("()").rpartition(".")[2] in _words(code)
    if not is_shown:
        return {}
    required = {name: traits for name, traits in names.items() if "required" in traits}  # given without their names
    return {subject: required | _among(names, code)}


@cache
def _code(text: str) -> str:
    """Return the text's blocks of code, words in backticks, and headings of one word."""
    return " ".join(re.findall(r"(?ms)```.*?```|`[^`]+`|^### \w+$", text))
