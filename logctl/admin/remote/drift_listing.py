"""The listing of `node diff`."""

from __future__ import annotations

from typing import Annotated, Final, TypedDict

from logctl.admin.listings.columns import USEFUL, Column, plain
from logctl.admin.listings.listing import Listing


class MachineDifference(TypedDict):
    node: Annotated[str, "name of the machine in the inventory"]
    file: Annotated[
        str,
        "what on the machine differs from the inventory: 'settings' (the node's settings file), "
        "'unit' (its systemd unit), 'directory' (a log directory that still needs formatting, "
        "or that all local users can enter), 'executable' (the machines have different builds, or the node needs a "
        "restart to run the installed build), 'running' (the broker needs a restart: `machine` is the value that the "
        "broker started with, and `inventory` the value in its file), 'registration' (another machine runs the node) "
        "or 'override' (`machine` is the cluster-wide or "
        "other setting that wins over the inventory's)",
    ]
    path: Annotated[str, "path of the settings file, systemd unit or log directory that differs from the inventory"]
    line: Annotated[
        int | None,
        "number of the line in the node's settings file or systemd unit that differs from the inventory; "
        "null if there is no such line",
    ]
    name: Annotated[
        str,
        "the setting, systemd unit entry or log directory that differs from the inventory; "
        "'engine' if the machine and the inventory differ in whether the node runs logctl's own broker or "
        "Apache Kafka; '(file)' if a file is missing; 'installed build' or 'running build' for the executable",
    ]
    machine: Annotated[str | None, "the setting's value on the node's machine, secrets masked; null if not set there"]
    inventory: Annotated[str | None, "the setting's value according to the inventory; null if it gives none"]
    applied: Annotated[
        bool, "whether `logctl node install` would replace the setting's value on the machine with the inventory's"
    ]


class ListedMachineBuild(TypedDict):
    node: Annotated[str, "name of the machine in the inventory"]
    installed: Annotated[str, "version, commit and digest of the machine's logctl executable"]
    installed_digest: Annotated[str, "the first 16 digits of the installed executable's SHA-256"]
    running: Annotated[str | None, "the build of the node's process; null if the node is stopped or its build unknown"]
    running_digest: Annotated[str | None, "digest of the executable from which the node's process was started"]
    needs_restart: Annotated[bool, "whether the node runs, but was not started from the installed executable"]


class OfMachines(TypedDict):
    builds: Annotated[list[ListedMachineBuild], "the builds of each machine that has an executable"]


def _value(field: str) -> Column:
    return Column(field.upper(), lambda item: item[field], prose=True)


DRIFT: Final = Listing(
    "differences",
    MachineDifference,
    (
        plain("NODE", "node"),
        plain("FILE", "file", spare=USEFUL),
        plain("LINE", "line", spare=USEFUL),
        plain("NAME", "name"),
        _value("machine"),
        _value("inventory"),
        Column("INSTALL", lambda item: "writes" if item["applied"] else "keeps"),
        plain("PATH", "path", wide=True),
    ),
    also=OfMachines,
)
