"""The metrics that only share groups and streams groups have."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from itertools import groupby
from operator import attrgetter

from logctl.admin.groups.dead_letters import DeadLetterTopic
from logctl.admin.groups.lag_figures import GroupLag
from logctl.admin.groups.share_listing import group_figures
from logctl.admin.groups.streams_status import TopologyStatus
from logctl.client.admin.group_kinds import STREAMS, Group
from logctl.common.metrics.exposition import Family
from logctl.services.exporter.model.names import family


def share_families(lags: Iterable[GroupLag], dead_letter_topics: Mapping[str, DeadLetterTopic]) -> list[Family]:
    """A figure that the leaders do not report is absent."""
    waiting, in_flight = family("logctl_sharegroup_waiting_records"), family("logctl_sharegroup_in_flight_records")
    redelivered = family("logctl_sharegroup_redelivered_records")
    unstarted = family("logctl_sharegroup_partitions_without_start_offset")
    usage, repeats = family("logctl_sharegroup_window_usage_ratio"), family("logctl_sharegroup_redeliveries_total")
    deliveries = family("logctl_sharegroup_deliveries_total")
    given_up = family("logctl_sharegroup_given_up_records")
    for lag in lags:
        name = lag.group.name
        for topic, entries in groupby(lag.partitions, attrgetter("topic")):
            partitions = list(entries)
            figures = group_figures(partitions)
            waiting.add(figures["waiting"], name, topic)
            in_flight.add(figures["in_flight"], name, topic)
            redelivered.add(figures["redelivered"], name, topic)
            given_up.add(figures["given_up"], name, topic)
            unstarted.add(sum(entry.committed is None for entry in partitions), name, topic)
            for entry in partitions:
                if window := entry.share.window:
                    labels = name, topic, str(entry.partition)
                    usage.add(round((window.end - window.start) / window.limit, 4), *labels)
                    deliveries.add(window.deliveries, *labels)
                    repeats.add(window.redeliveries, *labels)
    usable = family("logctl_sharegroup_dead_letter_topic_usable")
    for name, topic_state in sorted(dead_letter_topics.items()):
        usable.add(int(topic_state.fault is None), name, topic_state.name)
    return [waiting, in_flight, redelivered, given_up, unstarted, usage, deliveries, repeats, usable]


def streams_families(groups: Mapping[str, Group], statuses: Mapping[str, Iterable[TopologyStatus]]) -> list[Family]:
    tasks, faults = family("logctl_streamsgroup_tasks"), family("logctl_streamsgroup_status")
    for name in sorted(name for name, group in groups.items() if group.kind == STREAMS):
        for role in ("active", "standby", "warmup"):
            assigned = (getattr(member.entry.assignment, f"{role}_tasks") for member in groups[name].members)
            tasks.add(sum(len(task.partitions) for of_member in assigned for task in of_member), name, role)
        for code in dict.fromkeys(status.code for status in statuses.get(name, ())):
            faults.add(1, name, code)
    return [tasks, faults]
