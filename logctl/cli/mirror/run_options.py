"""The options of `mirror run`, from the command line and from a YAML file with the same names."""

from __future__ import annotations

import re
from collections.abc import Mapping
from numbers import Number
from typing import Any, Final

from logctl.admin.listings.wording import join_names
from logctl.cli.shell import output
from logctl.common.amounts import size_bytes
from logctl.common.durations import parse_timeout_s
from logctl.common.errors import UsageError
from logctl.common.files import yaml_text
from logctl.common.files.text import read_document_text
from logctl.common.patterns import refuse_regexes
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.names import check_mirror_name

_FIELDS: Final[Mapping[str, type]] = {
    "from": str, "to": str, "mirror": str, "source-alias": str, "target-alias": str,
    "topics": list, "exclude": list, "groups": list, "exclude-groups": list, "exclude-subjects": list,
    "prefix": bool, "acls": bool, "schemas": bool, "source-registry": str, "target-registry": str,
    "replication-factor": int, "rate": str, "mirror-maker-topics": bool,
    "session-timeout": str, "topic-interval": str, "group-interval": str, "status-interval": str,
}  # fmt: skip
_KINDS: Final = {str: "text", list: "a list of patterns", bool: "true or false", int: "a whole number"}
_DURATIONS: Final = {
    "session-timeout": ("10s", 1, 1800),
    "topic-interval": ("10s", 0.1, 3600),
    "group-interval": ("5s", 0.1, 3600),
    "status-interval": ("2s", 0.1, 300),
}
"""Default, and the limits in seconds."""
_ALIAS: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,62}")
_TOPIC_PATTERN: Final = re.compile(r"(?:[A-Za-z0-9._*?-]|\[!?[A-Za-z0-9._-]+\])+")
_MAX_FILE_BYTES: Final = 256 << 10
_MAX_PATTERN_BYTES: Final = 256 << 10
_RATES: Final = range(1024, 1 << 50)


def merged_options(given: Mapping[str, Any], path: str | None) -> dict[str, Any]:
    """The options that are set, by their names in a file. `given` is the command line, which takes precedence."""
    options = {} if path is None else _read_file(path)
    for name in ("exclude", "exclude-groups", "exclude-subjects"):
        option = f"--{name.removesuffix('s')}"
        if given.get(name) and (dropped := [text for text in options.get(name, ()) if text not in given[name]]):
            output.warn(
                f"{option} replaces the field `{name}` of {path}, so these exclusions no longer apply: "
                f"{join_names(dropped, 10)}; repeat them with {option} to keep them"
            )
    options.update({name: value for name, value in given.items() if value is not None and value != []})
    for name, cluster in (("from", "source"), ("to", "target")):
        if name not in options:
            raise UsageError(
                f"no {cluster} cluster was given for the mirror", f"give --{name} CONTEXT or --{name} HOST:PORT"
            )
    return options


def _read_file(path: str) -> dict[str, Any]:
    hint = f"valid fields in a mirror file: {', '.join(_FIELDS)}"
    document = yaml_text.load(read_document_text(path, "the mirror's options", max_bytes=_MAX_FILE_BYTES), path)
    if not isinstance(document, dict):
        raise UsageError(f"{path}: the file must be a YAML mapping, with fields such as `from: CONTEXT`", hint)
    for name, value in document.items():
        if (kind := _FIELDS.get(name)) is None:
            raise UsageError(f"{path}: unknown field {name!r}", hint)
        if kind is list and isinstance(value, str):
            document[name] = value = [value]
        if (name == "rate" or name in _DURATIONS) and isinstance(value, Number) and not isinstance(value, bool):
            document[name] = value = str(value)
        if type(value) is not kind or (isinstance(value, list) and not all(isinstance(item, str) for item in value)):
            quote = "quote any name that YAML would read as a number" if kind in (str, list) else ""
            raise UsageError(f"{path}: the field `{name}` must be {_KINDS[kind]}", quote)
    if document.get("topics") == []:
        raise UsageError(
            f"{path}: the field `topics` is empty",
            "name a topic in the mirror file's field `topics`, or leave the field out to mirror all topics",
        )
    return document


def requested_definition(options: Mapping[str, Any], source: str | None, target: str | None) -> MirrorDefinition:
    """`source` and `target` are the names of the clusters' contexts. Raises UsageError."""
    aliases = options.get("source-alias", source or "source"), options.get("target-alias", target or "target")
    for alias in aliases:
        if not _ALIAS.fullmatch(alias):
            hint = "use 1 to 63 letters, digits, '.', '_' or '-' in a cluster alias"
            raise UsageError(f"{alias!r} is not a valid cluster alias", hint)
    if aliases[0] == aliases[1]:
        raise UsageError(
            f"the mirror's source and target clusters both have the alias {aliases[0]}",
            "give the mirror different source and target clusters, or set --source-alias or --target-alias",
        )
    name = options.get("mirror", aliases[0])
    check_mirror_name(name)
    if not 1 <= options.get("replication-factor", 1) <= 0x7FFF:
        raise UsageError("--replication-factor must be between 1 and 32767")
    _check_patterns(options)
    return MirrorDefinition(
        name=name,
        source=options["from"],
        source_cluster_id="",
        source_alias=aliases[0],
        target_alias=aliases[1],
        has_prefix=options.get("prefix", False),
        topics=tuple(options.get("topics", "*")),
        excluded_topics=tuple(options.get("exclude", ())),
        groups=tuple(options.get("groups", "*")),
        excluded_groups=tuple(options.get("exclude-groups", ())),
        excluded_subjects=tuple(options.get("exclude-subjects", ())),
        copies_acls=options.get("acls", True),
        copies_schemas=options.get("schemas", False),
        writes_mirror_maker_topics=options.get("mirror-maker-topics", True),
        replication_factor=options.get("replication-factor"),
    )


def _check_patterns(options: Mapping[str, Any]) -> None:
    topics = [*options.get("topics", ()), *options.get("exclude", ())]
    groups = [*options.get("groups", ()), *options.get("exclude-groups", ())]
    subjects = options.get("exclude-subjects", ())
    if subjects and not options.get("schemas"):
        raise UsageError("--exclude-subject requires --schemas")
    if sum(len(ascii(pattern)) + 4 for pattern in (*topics, *groups, *subjects)) > _MAX_PATTERN_BYTES:
        raise UsageError(
            "the mirror's patterns exceed 256 KiB in total",
            "give the mirror patterns such as 'orders-*' instead of long lists of topic or consumer group names",
        )
    for pattern in topics:
        if not _TOPIC_PATTERN.fullmatch(pattern):
            refuse_regexes([pattern], "--topic" if pattern in options.get("topics", ()) else "--exclude")
            raise UsageError(
                f"no valid topic name can match the pattern {pattern!r}",
                "give a topic name or a shell pattern such as 'orders-*', one per --topic or --exclude option",
            )
    if "" in groups:
        raise UsageError(
            "one of the mirror's consumer group patterns is empty",
            "give a consumer group name or a shell pattern such as 'billing-*'",
        )


def durations_s(options: Mapping[str, Any]) -> list[float]:
    """The session timeout, and the intervals of topics, groups and the status."""
    found = []
    for name, (default, least_s, most_s) in _DURATIONS.items():
        found.append(parse_timeout_s(options.get(name, default)))
        if not least_s <= found[-1] <= most_s:
            raise UsageError(f"--{name} must be between {least_s:g}s and {most_s // 60}m")
    return found


def rate_bytes_per_s(options: Mapping[str, Any]) -> int | None:
    if "rate" not in options:
        return None
    rate = size_bytes(options["rate"].removesuffix("/s"))
    if rate is None or not _RATES.start <= rate < _RATES.stop:
        raise UsageError(f"--rate must be at least 1KiB a second, such as 50MiB, not {options['rate']!r}")
    return int(rate)
