"""Turns the output of a monitor into statements about stories."""

from __future__ import annotations

import re
from collections import defaultdict
from dataclasses import dataclass, field
from typing import Any, Final

from support.ordinary_site.model import FAILING_BROKER
from support.ordinary_site.stories import STORIES

BROKER_STORIES: Final = ("broker-silent", "broker-down")
_OF_FAILING_BROKER: Final = {
    "broker-down": BROKER_STORIES,
    "missing-brokers": BROKER_STORIES,
    "disk-filling": ("disk-fills",),
    "full-log-dirs": ("disk-fills",),
}
_ALARMING_METRICS: Final = {
    "logctl_consumergroup_lost_records": "expired",
    "logctl_consumergroup_quota_limited": "quota",
    "logctl_sharegroup_given_up_records": "gave-up",
}
_STORY_NAME: Final = re.compile(rf"(?<![\w-])({'|'.join(STORIES)})(?!\w|-[a-z])")


@dataclass
class Reading:
    """One report of a monitor. A story that is neither in `warnings` nor in `fine` is reported as unknown."""

    monitor: str
    source: str
    """The kind of report (`health`, `lag`, `exporter`, `burrow`), with `-once` for a command that a timer runs."""
    started_s: float
    at_s: float
    is_answer: bool = True
    warnings: dict[str, set[str]] = field(default_factory=lambda: defaultdict(set))
    """The words of the warnings by story, or by the monitor's own subject if that is no story."""
    fine: set[str] = field(default_factory=set)
    drops: set[str] = field(default_factory=set)
    """The stories for which a remedy that drops records is offered."""

    @property
    def report(self) -> str:
        return self.source.removesuffix("-once")


def reading_of(observation: dict[str, Any]) -> Reading:
    output = observation["output"]
    reading = Reading(*(observation[key] for key in ("monitor", "source", "started_s", "at_s")), output is not None)
    if reading.is_answer:
        readers = {"health": _read_health, "lag": _read_lag, "exporter": _read_metrics, "burrow": _read_burrow}
        readers[reading.report](output, reading)
    reading.fine -= reading.warnings.keys()
    return reading


def _read_health(document: dict[str, Any], reading: Reading) -> None:
    """A complete report calls every story fine that it does not mention, unless it leaves names out."""
    for cluster in document.get("clusters", ()):
        reading.fine = set(STORIES) if document["complete"] else set()
        for cause in cluster["causes"]:
            kind = cause["name"].split()[1] if cause["kind"] == "other" else cause["kind"]
            text = " ".join([cause["title"], cause["detail"], *cause["effects"]])
            subjects = _subjects(kind, cause["subject"], text)
            reading.fine -= subjects
            if kind.startswith("group-") and cause["subject"] == "cluster" and cause["detail"].endswith(" more"):
                reading.fine.clear()
            if any(map(_drops_records, cause["remedies"])):
                reading.drops |= subjects
            if cause["severity"] != "info" and not cause.get("muted_until_ms"):
                prose = _STORY_NAME.sub("", text)
                details = {word for word, stem in (("quota", "quota"), ("rebalancing", "rebalanc")) if stem in prose}
                for subject in subjects:
                    reading.warnings[subject] |= {kind, *details}


def _subjects(kind: str, subject: str, text: str = "") -> set[str]:
    """Return the stories that a cause or finding is about, or else its own subject."""
    if kind in _OF_FAILING_BROKER and re.match(rf"broker {FAILING_BROKER}\b", subject):
        return set(_OF_FAILING_BROKER[kind])
    if kind == "throttle-left" and "producers" in text:
        return {"default-quota"}
    if re.match("group-(?!coordinators)|transaction-|open-transactions|stuck-moves|unread-records", kind):
        return set(_STORY_NAME.findall(subject) or _STORY_NAME.findall(text) or [subject])
    return {subject}


def _drops_records(remedy: dict[str, Any]) -> bool:
    if remedy["change"] == "group reset":
        return not remedy["arguments"].get("to_earliest")
    return remedy["change"] in ("topic trim", "topic delete", "group delete", "group delete-offsets")


def _read_lag(document: dict[str, Any], reading: Reading) -> None:
    for group in document.get("groups", ()):
        details = group.get("progress"), group.get("quota") and "quota", group.get("lost_records") and "expired"
        _add_verdict(reading, group["name"], group["diagnosis"], *details)


def _read_metrics(lines: list[str], reading: Reading) -> None:
    verdicts, progress = {}, {}
    for line in lines:
        name, labels = line.partition("{")[0], dict(re.findall(r'(\w+)="([^"]*)"', line))
        group, value = labels.get("consumergroup"), float(line.rpartition(" ")[2])
        if name == "logctl_consumergroup_verdict":
            verdicts[group] = labels["verdict"]
        elif name == "logctl_consumergroup_progress":
            progress[group] = labels["progress"]
        elif name == "logctl_consumergroup_expiry_seconds":
            reading.warnings[group].add("expiring")
        elif name in _ALARMING_METRICS and value:
            reading.warnings[group].add(_ALARMING_METRICS[name])
        elif name == "logctl_health_finding" and labels["severity"] != "info" and labels["outcome"] == "found":
            for subject in _subjects(labels["check"], labels["subject"]):
                reading.warnings[subject].add(labels["check"])
        elif name == "logctl_health_findings" and labels["severity"] == "warning" and not value:
            reading.fine.update({**_OF_FAILING_BROKER, "stuck-moves": ["starved-move"]}.get(labels["check"], ()))
    for group, verdict in verdicts.items():
        _add_verdict(reading, group, verdict, progress.get(group))


def _read_burrow(statuses: dict[str, list[str]], reading: Reading) -> None:
    for group, (status, *of_partitions) in statuses.items():
        _add_verdict(reading, group, {"OK": "ok", "NOTFOUND": None}.get(status, status), *of_partitions)


def _add_verdict(reading: Reading, group: str, verdict: str | None, *details: str | None) -> None:
    if verdict == "ok":
        reading.fine.add(group)
    elif verdict:
        reading.warnings[group] |= {verdict, *filter(None, details)}
