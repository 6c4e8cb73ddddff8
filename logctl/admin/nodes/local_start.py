"""`logctl up --secure`: TLS, passwords and ACLs from the first start of a data folder on.

The settings are stored like those given with -c, so every later `logctl up` is the same.
"""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

from logctl.admin.access.secured_folder import admin_properties, is_secured, make_files, save_context, secured_settings
from logctl.cli.shell.output import note, warn
from logctl.common.errors import Declined, UsageError
from logctl.local import local_nodes
from logctl.local.start_flags import StartFlags, given_settings
from logctl.local.start_options import load

if TYPE_CHECKING:
    from logctl.admin.access.users import Secret

_LOG_DIRECTORIES: Final = ("log.dirs", "log.dir", "metadata.log.dir")


def secured(folder: Path, asked: StartFlags) -> StartFlags:
    """The flags with what a secured start needs, which is made first; the same where that was done before. Raises
    LogctlError."""
    if is_secured(folder):
        return asked
    if local_nodes.nodes_in(folder) and not admin_properties(folder).exists():
        raise UsageError(
            f"--secure needs a new data folder: the nodes of {folder} were started without --secure, and suddenly "
            "requiring a login could lock out their clients",
            "start with a new --data folder, or secure the running nodes with `logctl node secure`",
        )
    make_files(folder)
    settings = [f"{name}={text}" for name, text in secured_settings(folder, "SASL_SSL").items()]
    return asked._replace(settings=(*settings, *asked.settings))


def close_outer_folders(folder: Path, asked: StartFlags) -> None:
    """Close the log directories and the folder of tiered storage that a secured data folder has outside itself, or warn
    of them. Only directories that this command names are created: a volume may be not mounted."""
    if not admin_properties(folder).exists():
        return
    from logctl.common.private_folders import close_if_unused
    from logctl.tier.names import URL_SETTING
    from logctl.tier.store_url import parse_url

    stored, given = load(folder), {entry.name: entry.text for entry in given_settings(asked.settings)}
    paths: dict[str, bool] = {}
    for settings in (stored.settings, *stored.of_nodes.values()):
        for name, text in {**settings, **given}.items():
            if name in asked.unset or "${" in text:
                continue
            if name in _LOG_DIRECTORIES:
                paths |= {path.strip(): name in given for path in text.split(",") if path.strip()}
            elif name == URL_SETTING and text.strip().startswith("file:"):
                paths[parse_url(text.strip()).path] = False
    for path, create in paths.items():
        is_inside = Path(path).resolve().is_relative_to(folder.resolve())
        if not is_inside and (warning := close_if_unused(Path(path), create=create)):
            warn(warning)


def confirm_open_listeners(folder: Path | None, settings: Sequence[str]) -> None:
    """Ask before settings open a listener beyond loopback that needs no login. Without a terminal it is a warning, so
    that scripts keep working. Raises Declined."""
    from logctl.admin.nodes.open_listeners import open_listeners

    before = {} if folder is None else dict(load(folder).settings)
    after = before | {entry.name: entry.text for entry in given_settings(settings)}
    opened = [one for one in open_listeners(after) if one not in open_listeners(before)]
    if not opened:
        return
    from logctl.cli.shell.confirm import agreed, can_ask

    warn(
        f"the nodes are about to listen on {', '.join(opened)}, which lets other machines read and delete all data "
        "without a login; --insecure accepts this risk and turns off this warning"
    )
    if can_ask() and not agreed("Start the nodes although other machines can access them without a login"):
        raise Declined(
            "no node was started: opening a listener without a login was not confirmed",
            "docs/security.md shows how to make clients log in on a listener",
        )


def first_users(folder: Path) -> dict[str, Secret]:
    """The users that the cluster of a folder begins with; none without --secure."""
    path = admin_properties(folder)
    if not path.exists():
        return {}
    from logctl.security.first_users import from_properties

    return from_properties(path)


def way_in(folder: Path, addresses: Sequence[str]) -> str | None:
    """The options that select the nodes of a secured folder: a context, which is made or brought up to date. None
    without --secure, and while some nodes may not have TLS yet."""
    if not is_secured(folder) or load(folder).settings.get("ssl.mode") == "allow":
        return None
    try:
        save_context(folder, addresses)
    except UsageError as error:
        note(f"the cluster's connection settings were not saved as a context: {error.message}")
        return f"-b {addresses[0]} --command-config {shlex.quote(str(admin_properties(folder)))}"
    return f"-C {folder.name}"
