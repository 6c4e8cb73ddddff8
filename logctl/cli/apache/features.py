"""kafka-features."""

from __future__ import annotations

from typing import Any, Final

from logctl.admin.contexts.session import Session
from logctl.cli.apache.failures import ScriptFailure, sentence
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import carry_out, connected
from logctl.common.errors import LogctlError

PURPOSE = """This tool manages feature flags in Kafka.
usage: kafka-features --bootstrap-server HOST:PORT {describe,upgrade,downgrade,disable,version-mapping} ..."""
OPTIONS = """
--bootstrap-controller <String>  Not supported: name a broker with --bootstrap-server.
--bootstrap-server <String>      A broker, as HOST:PORT. Required.
--command-config <String>        File of client properties.
--dry-run                        Validate the feature change without applying it.
--feature <String>               A feature and its level, such as group.version=1. May be repeated.
--help, -h                       Show this help.
--metadata <String>              Level of metadata.version to set (deprecated).
--node-id <Integer>              Not supported: logctl's `node describe` shows a node's supported feature levels.
--release-version <String>       Use the feature levels of this Apache Kafka release, such as 4.3.
--unsafe                         With downgrade and disable: proceed even if metadata is lost.
--version                        Show the version.
"""
COMMANDS: Final = {
    "describe": ("node-id",),
    "upgrade": ("metadata", "release-version", "feature", "dry-run"),
    "downgrade": ("metadata", "release-version", "feature", "unsafe", "dry-run"),
    "disable": ("feature", "unsafe", "dry-run"),
    "version-mapping": ("release-version",),
}
_VERBS: Final = {"upgrade": "upgraded to", "downgrade": "downgraded to", "disable": "disabled"}
_ORDER: Final = (
    "metadata.version", "kraft.version", "transaction.version", "group.version", "eligible.leader.replicas.version",
    "share.version", "streams.version",
)  # fmt: skip
_NEWEST: Final = "4.4"


def run(given: GivenOptions) -> int:
    if not given.plain:
        raise ScriptFailure("Command line error: too few arguments. Type --help for help.")
    verb = given.plain[0]
    if verb == "version-mapping":
        return _print_mapping(given.text("release-version"))
    if verb not in ("describe", *_VERBS):
        raise ScriptFailure(f"kafka-features.sh {verb}: logctl has no replacement for this subcommand")
    if "bootstrap-server" not in given:
        raise ScriptFailure("You must specify either --bootstrap-server or --bootstrap-controller.")
    with connected(given, "describeFeatures") as session:
        return _describe(session) if verb == "describe" else _change(session, given, verb)


def _describe(session: Session) -> int:
    from logctl.admin.nodes.features import METADATA_VERSION, list_features, release_of

    features = list_features(session.cluster, session.deadline)
    for one in features.found:
        levels = [one.lowest or 0, one.highest or 0, one.level]
        shown = [release_of(level) or level if one.name == METADATA_VERSION else level for level in levels]
        print(
            f"Feature: {one.name:<42}SupportedMinVersion: {shown[0]:<17}SupportedMaxVersion: {shown[1]:<17}"
            f"FinalizedVersionLevel: {shown[2]:<17}Epoch: {'-' if features.epoch is None else features.epoch}"
        )
    return 0


def _print_mapping(release: str | None) -> int:
    from logctl.admin.nodes.features import levels_of_release, release_of

    levels = levels_of_release(release or _NEWEST)
    for name in _ORDER:
        level = levels.get(name, 0)
        print(f"{name}={level}" + (f" ({release or release_of(level)})" if name == _ORDER[0] else ""))
    return 0


def newest_release() -> str | None:
    """'4.4-IV2': the level of metadata.version of new clusters."""
    from logctl.admin.nodes.features import METADATA_VERSION, levels_of_release, release_of

    return release_of(levels_of_release(_NEWEST)[METADATA_VERSION])


def _change(session: Session, given: GivenOptions, verb: str) -> int:
    levels = _levels(given, verb)
    dry = "dry-run" in given
    outcome = f"{'can be' if dry else 'was'} {_VERBS[verb]}"
    try:
        for operation in _operations(given, verb, levels):
            carry_out(session, operation, f"logctl cluster feature-{verb}", dry=dry)
    except LogctlError as error:
        for name, level in levels.items():
            print(f"Could not {verb} {name}{'' if verb == 'disable' else f' to {level}'}. {sentence(error)}")
        raise ScriptFailure(f"{len(levels)} out of {len(levels)} operation(s) failed.") from error
    for name, level in sorted(levels.items()):
        print(f"{name} {outcome}{'' if verb == 'disable' else f' {level}'}.")
    return 0


def _levels(given: GivenOptions, verb: str) -> dict[str, int]:
    """What is to change. Raises ScriptFailure."""
    from logctl.admin.nodes.features import levels_of_release, metadata_level

    release, metadata = given.text("release-version"), given.text("metadata")
    if release is not None:
        given.refuse("release-version", ("metadata", "feature"))
        return levels_of_release(release)
    found = {}
    if metadata is not None:
        print(" `metadata` flag is deprecated and may be removed in a future release.")
        found[_ORDER[0]] = metadata_level(metadata)
    for text in given.texts("feature"):
        name, equals, level = (text, "=", "0") if verb == "disable" else map(str.strip, text.partition("="))
        if not (level.isdecimal() and len(level) < 5):
            cause = f"unable to parse {level} as a short" if equals else "equals sign not found"
            raise ScriptFailure(f"Can't parse feature=level string {text}: {cause}.")
        if name in found:
            raise ScriptFailure(f"Feature {name} was specified more than once.")
        found[name] = int(level)
    if not found:
        raise Misused(f"You must specify at least one feature to {verb}")
    return found


def _operations(given: GivenOptions, verb: str, levels: dict[str, int]) -> list[Any]:
    """The changes to make; the cluster changes kraft.version by itself alone."""
    from logctl.admin.nodes.features import LOWER, LOWER_EVEN_SO, RAISE, ChangeFeatures

    how = RAISE if verb == "upgrade" else LOWER_EVEN_SO if "unsafe" in given else LOWER
    alone = {name: level for name, level in levels.items() if name == "kraft.version"}
    others = {name: level for name, level in levels.items() if name not in alone}
    return [ChangeFeatures(some, how, "release-version" in given) for some in (others, alone) if some]
