"""`logctl up --tier URL`: the setting that it stands for, the check of a new store, and the guard of a used one."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path

from logctl.common.errors import Declined, OperationFailed, UsageError
from logctl.local import local_nodes, start_options
from logctl.local.start_flags import StartFlags, choose, given_settings
from logctl.local.start_options import StartOptions
from logctl.tier.names import METADATA_TOPIC, SECRET_SETTINGS, SWITCH_SETTING, URL_SETTING


def with_store(asked: StartFlags, tier: str | None) -> StartFlags:
    """The flags with the setting for --tier, and with absolute paths to the store's secrets. Raises UsageError."""
    asked = asked._replace(settings=[_anchored(text) for text in asked.settings])
    if tier is None:
        return asked
    from logctl.tier.location import url_of

    if URL_SETTING in (*asked.unset, *(entry.name for entry in given_settings(asked.settings))):
        raise UsageError(
            f"--tier sets {URL_SETTING}, so it cannot be combined with -c or --unset for that setting",
            f"give either --tier or the setting {URL_SETTING}, not both",
        )
    try:
        return asked._replace(settings=[*asked.settings, f"{URL_SETTING}={url_of(tier)}"], check_store=True)
    except UsageError as error:
        raise UsageError(f"--tier: {error.message}", error.hint) from None


def _anchored(setting: str) -> str:
    name, equals, text = setting.partition("=")
    if not equals or name.strip() not in SECRET_SETTINGS:
        return setting
    from logctl.security.secret_sources import anchored

    return f"{name}={anchored(text.strip())}"


def prepare_store(folder: Path | None, asked: StartFlags, *, folders_only: bool = False) -> None:
    """Check the store of --tier, and create it if it is a folder. Neither happens for the store that the data folder
    has already: a start must not depend on a bucket, nor create a folder where a volume is not mounted."""
    if not asked.check_store:
        return
    from logctl.cli.shell.output import note
    from logctl.engine.config.config_providers import resolved
    from logctl.tier.location import open_store
    from logctl.tier.probe import probe
    from logctl.tier.store_url import parse_url

    entries = given_settings(asked.settings) if folder is None else choose(folder, asked).entries(1)
    settings = {entry.name: entry.text for entry in resolved(entries)}
    if (url := _store_in(settings)) is None:
        raise UsageError(f"--tier has no effect with {SWITCH_SETTING}=false", f"remove the setting {SWITCH_SETTING}")
    parsed = parse_url(url)
    is_known = folder is not None and _store_in(start_options.load(folder).of(1)) == url
    if is_known or (folders_only and parsed.scheme != "file"):
        return
    store = open_store(url, settings)
    if parsed.scheme == "file":
        _make_store_folder(Path(parsed.path), folder)
    probe(store)
    note(f"tiered storage uses {store.url}; turn it on for a topic with `logctl tier enable TOPIC`")
    if folder is None:
        note("uploaded segments remain in tiered storage when the node stops, unless their topics are deleted first")


def warn_of_missing_folder(folder: Path, asked: StartFlags) -> None:
    """Nodes start without their store, and report its absence only when a task needs the store."""
    if not start_options.load(folder).of(1).get(URL_SETTING, "").strip().startswith("file:"):
        return
    from logctl.cli.shell.output import note
    from logctl.tier.store_url import parse_url

    url = _store_in(choose(folder, asked).options.of(1)) or ""
    if url.startswith("file:") and "${" not in url and not os.path.isdir(path := parse_url(url).path):
        note(
            f"warning: the folder {path} of tiered storage does not exist, so uploads and remote reads will fail; "
            "mount its volume, or move the folder back"
        )


def _make_store_folder(path: Path, data: Path | None) -> None:
    first = os.path.relpath(os.path.realpath(path), os.path.realpath(data)).partition("/")[0] if data else ""
    if first == "." or first.startswith("node-"):
        hint = "give --tier a folder that is used only for tiered storage"
        raise UsageError(f"--tier: {path} is the data folder or part of a log directory", hint)
    try:
        path.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        hint = "choose another folder for tiered storage with --tier"
        raise OperationFailed(f"cannot create the folder {path} for tiered storage: {error.strerror}", hint) from None


def refuse_other_store(folder: Path, before: StartOptions, after: StartOptions) -> None:
    """Raises Declined if the nodes would lose the store that they may have uploaded to."""
    old, new = _store_in(before.of(1)), _store_in(after.of(1))
    if old is None or old == new or not _has_used_store(folder, before):
        return
    if new is None:
        change = "if the nodes start without tiered storage"
        way = "if no topic has records in tiered storage any more"
    else:
        change = f"if the nodes switch to {new}"
        way = "if the new tiered storage location holds the segments uploaded so far, or a copy of them"
    raise Declined(
        f"the nodes in data folder {folder} have used tiered storage in {old}; "
        f"{change}, uploaded records would be unreadable",
        f"{way}, repeat the `logctl up` command with --change-tier",
    )


def _store_in(settings: Mapping[str, str]) -> str | None:
    """The URL in one spelling; None if tiered storage is off. Raises UsageError."""
    switch = settings.get(SWITCH_SETTING, "true" if settings.get(URL_SETTING) else "false")
    if switch.strip().lower() != "true":
        return None
    if "${" in settings.get(URL_SETTING, ""):
        return settings[URL_SETTING]
    from logctl.tier.location import url_in
    from logctl.tier.store_url import parse_url

    url = url_in(settings)
    return url and parse_url(url).text


def _has_used_store(folder: Path, options: StartOptions) -> bool:
    """The topic of remote metadata is created with the first tiered topic. Log directories elsewhere are assumed to
    hold it."""
    if any({"log.dirs", "log.dir"} & own.keys() for own in (options.settings, *options.of_nodes.values())):
        return True
    return any(any(Path(node.log_dir).glob(f"{METADATA_TOPIC}-*")) for node in local_nodes.nodes_in(folder))
