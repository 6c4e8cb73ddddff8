"""`logctl up --metrics-port`: the setting metrics.listener for the nodes of a data folder."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from logctl.common.errors import UsageError
from logctl.common.metrics_listener import PASSWORD_SETTING, SETTING, parse_address
from logctl.common.ports import refuse_taken
from logctl.local import start_options
from logctl.local.node_engines import load_engines
from logctl.local.reporter import Reporter
from logctl.local.start_flags import StartChoice, StartFlags, given_settings
from logctl.security.exposure import metrics_remarks

if TYPE_CHECKING:
    from logctl.engine.config.config_file import ConfigFileEntry
    from logctl.local.local_cluster import ClusterLayout


def with_metrics(folder: Path | None, flags: StartFlags, port: int | None, reporter: Reporter) -> StartFlags:
    """The flags with the setting for that port, on the host that the folder has stored or else on loopback. `folder`:
    None for an ephemeral node. Raises UsageError, also where Apache Kafka would run."""
    given = {entry.name: entry.text for entry in given_settings(flags.settings)}.get(SETTING)
    stored = "" if folder is None or SETTING in flags.unset else start_options.load(folder).settings.get(SETTING, "")
    if port is not None and given is not None:
        raise UsageError(
            f"--metrics-port and -c {SETTING} both set the address of the metrics endpoint",
            f"give either --metrics-port or -c {SETTING}, not both",
        )
    if folder is not None and (stored or given or port is not None) and _runs_apache(folder, flags.engine):
        instead = "use `logctl metrics run` to export the metrics of an Apache Kafka cluster"
        if given or port is not None:
            flag = f"-c {SETTING}" if given else "--metrics-port"
            raise UsageError(f"{flag} works only with logctl's own broker, not with Apache Kafka", instead)
        reporter.note(f"Apache Kafka has no metrics endpoint, so the stored setting {SETTING} is ignored; {instead}")
        return flags
    if port is not None:
        given = f"{stored.rpartition(':')[0] or '127.0.0.1'}:{port}"
        flags = flags._replace(settings=(*flags.settings, f"{SETTING}={given}"))
    if given and "${" not in given:
        try:
            parse_address(given)
        except ValueError as error:
            raise UsageError(f"-c {SETTING}: {error}") from None
        for remark in metrics_remarks(given):
            reporter.note(remark)
    return flags


def stored_metrics_address(folder: Path) -> tuple[str, int] | None:
    """Host and port of the folder's first node; None for a folder without metrics. Raises UsageError."""
    stored = start_options.load(folder).settings.get(SETTING, "").strip()
    try:
        return parse_address(stored) if stored else None
    except ValueError as error:
        hint = f"remove the invalid metrics address stored in the data folder with `logctl up --unset {SETTING}`"
        raise UsageError(str(error), hint) from None


def _runs_apache(folder: Path, engine: str | None) -> bool:
    if engine is not None:
        return engine == "apache"
    engines = load_engines(folder)
    return "apache" in (engines.engine, *engines.exceptions.values())


def refuse_taken_metrics_ports(layout: ClusterLayout, node_ids: Sequence[int], chosen: StartChoice) -> None:
    """Raises UsageError before any of these nodes starts: the other nodes would wait for a quorum in vain. The settings
    must have been checked."""
    planned = {port: member.node_id for member in layout.members for port in (member.port, member.inner_port)}
    hint = "free the metrics port, or choose other metrics ports with `logctl up --metrics-port PORT`"
    for node_id in node_ids:
        text = next((entry.text for entry in chosen.entries(node_id) if entry.name == SETTING), "")
        if not text or "${" in text:  # only the node resolves references to config providers
            continue
        host, port = parse_address(text)
        if port in planned:
            raise UsageError(
                f"node {node_id} cannot serve metrics on port {port}: node {planned[port]} needs that port for Kafka's "
                "protocol",
                "choose other metrics ports with `logctl up --metrics-port PORT`",
            )
        refuse_taken(port, hint, host)


def without_kept_metrics(chosen: StartChoice) -> list[ConfigFileEntry]:
    """The settings of all nodes for Apache Kafka. Stored settings of the metrics endpoint stay in the folder for
    logctl's broker."""
    kept = {SETTING, PASSWORD_SETTING} - chosen.given
    return [entry for entry in chosen.entries(0) if entry.name not in kept]
