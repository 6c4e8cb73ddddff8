"""Finds what a node's engine would refuse or ignore: mistakes in settings, and lost+found in a log directory."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote.file_edits import unit_entries
from logctl.admin.remote.node_files import EngineFlags, directories_in
from logctl.admin.remote.node_settings import roles_in
from logctl.admin.remote.survey import MachineSurvey
from logctl.common.errors import Declined, UsageError
from logctl.common.system import shell_words
from logctl.local.setting_checks import check_setting_for


def setting_mistakes(
    host: RemoteHost, machine: MachineSurvey, settings: Mapping[str, str], source: str = "the inventory"
) -> Iterator[UsageError]:
    """Yields an error for each wrong name or value. An installed node's engine is that of its unit."""
    command = unit_entries(machine.unit_text or "").get("ExecStart")
    flags = EngineFlags(host.engine) if command is None else EngineFlags.in_command(command)
    engine = "logctl" if flags.translate else flags.engine
    for name, text in settings.items():
        try:
            check_setting_for(engine, name, text, f"settings of {host.name} in {source}")
        except UsageError as error:
            yield error


def mistake_text(error: UsageError) -> str:
    return f"{error.message} ({error.hint})" if error.hint else error.message


def lost_and_found(host: RemoteHost, machine: MachineSurvey, settings: Mapping[str, str]) -> Declined | None:
    """Returns the refusal to run Apache Kafka, whose brokers take every folder in log.dirs for a partition."""
    log_dirs = directories_in({**settings, "metadata.log.dir": ""}) if "broker" in roles_in(settings) else ()
    paths = [f"{path.rstrip('/')}/lost+found" for path in log_dirs if path in machine.with_lost_and_found]
    if not paths:
        return None
    return Declined(
        f"Apache Kafka cannot start on {host.name} while a log directory contains {' and '.join(paths)}",
        f"remove the folder if it is empty, with `logctl node exec {host.name} --sudo -- rmdir "
        f"{shell_words.join(paths)}`; "
        "for a new node, name a subfolder of the mount point in `directories`",
    )
