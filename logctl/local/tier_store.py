"""`logctl up --tier URL`: the setting that it stands for, and the check of a new store."""

from __future__ import annotations

import os
from pathlib import Path

from logctl.common.errors import OperationFailed, UsageError
from logctl.common.system.private_folders import make_log_directory
from logctl.local import folder_copies, start_options
from logctl.local.reporter import Reporter
from logctl.local.start_flags import StartFlags, choose, given_settings, store_in
from logctl.tier.names import SECRET_SETTINGS, SWITCH_SETTING, URL_SETTING


def with_store(flags: StartFlags, tier: str | None) -> StartFlags:
    """The flags with the setting for --tier, and with absolute paths to the store's secrets. Raises UsageError."""
    flags = flags._replace(settings=[_anchored(text) for text in flags.settings])
    if tier is None:
        return flags
    from logctl.tier.location import url_of

    if URL_SETTING in (*flags.unset, *(entry.name for entry in given_settings(flags.settings))):
        raise UsageError(
            f"--tier sets {URL_SETTING}, so it cannot be combined with -c or --unset for that setting",
            f"give either --tier or the setting {URL_SETTING}, not both",
        )
    try:
        return flags._replace(settings=[*flags.settings, f"{URL_SETTING}={url_of(tier)}"], check_store=True)
    except UsageError as error:
        raise UsageError(f"--tier: {error.message}", error.hint) from None


def _anchored(setting: str) -> str:
    name, equals, text = setting.partition("=")
    if not equals or name.strip() not in SECRET_SETTINGS:
        return setting
    from logctl.security.secret_sources import anchored

    return f"{name}={anchored(text.strip())}"


def prepare_store(folder: Path | None, flags: StartFlags, reporter: Reporter, *, folders_only: bool = False) -> None:
    """Check the store of --tier, and create it if it is a folder. Neither happens for the store that the data folder
    has already: a start must not depend on a bucket, nor create a folder where a volume is not mounted."""
    if not flags.check_store:
        return
    from logctl.engine.config.config_providers import resolved
    from logctl.tier.identity import claim
    from logctl.tier.location import open_store
    from logctl.tier.probe import probe
    from logctl.tier.store_url import parse_url

    entries = given_settings(flags.settings) if folder is None else choose(folder, flags).entries(1)
    settings = {entry.name: entry.text for entry in resolved(entries)}
    if (url := store_in(settings)) is None:
        raise UsageError(f"--tier has no effect with {SWITCH_SETTING}=false", f"remove the setting {SWITCH_SETTING}")
    parsed = parse_url(url)
    is_known = folder is not None and store_in(start_options.load(folder).of(1)) == url
    if is_known or (folders_only and parsed.scheme != "file"):
        return
    store = open_store(url, settings)
    if parsed.scheme == "file":
        _make_store_folder(Path(parsed.path), folder)
    probe(store)
    if folder is not None and flags.change_tier:
        copy = folder_copies.as_copy(folder)
        if cluster_id := copy.cluster_id if copy else folder_copies.cluster_id_of(folder):
            claim(store, cluster_id)
    reporter.note(f"tiered storage uses {store.url}; turn it on for a topic with `logctl tier enable TOPIC`")
    if folder is None:
        reporter.note(
            "uploaded segments remain in tiered storage when the node stops, unless their topics are deleted first"
        )


def warn_of_missing_folder(folder: Path, flags: StartFlags, reporter: Reporter) -> None:
    """Nodes start without their store, and report its absence only when a task needs the store."""
    if not start_options.load(folder).of(1).get(URL_SETTING, "").strip().startswith("file:"):
        return
    from logctl.tier.store_url import parse_url

    url = store_in(choose(folder, flags).options.of(1)) or ""
    if url.startswith("file:") and "${" not in url and not os.path.isdir(path := parse_url(url).path):
        reporter.warn(
            f"the folder {path} of tiered storage does not exist, so uploads and remote reads will fail; "
            "mount its volume, or move the folder back"
        )


def _make_store_folder(path: Path, data: Path | None) -> None:
    first = os.path.relpath(os.path.realpath(path), os.path.realpath(data)).partition("/")[0] if data else ""
    if first == "." or first.startswith("node-"):
        hint = "give --tier a folder that is used only for tiered storage"
        raise UsageError(f"--tier: {path} is the data folder or part of a log directory", hint)
    try:
        make_log_directory(path)
    except OSError as error:
        hint = "choose another folder for tiered storage with --tier"
        raise OperationFailed(f"cannot create the folder {path} for tiered storage: {error.strerror}", hint) from None
