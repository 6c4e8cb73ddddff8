"""The list of views."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.plugins import ViewEntry, plugins

VIEWS: Final[Mapping[str, ViewEntry]] = {
    "overview": ViewEntry("overview", ("ov",), "Health, traffic, lag, brokers, busiest topics and last changes."),
    "causes": ViewEntry("causes", (), "Root causes of cluster faults, with effects and fixes."),
    "muted": ViewEntry("muted_causes", (), "Causes that are muted."),
    "ended": ViewEntry("ended_causes", (), "Incidents that have ended in the last 30 minutes."),
    "topics": ViewEntry("topics", ("t",), "Topics with sizes, rates, retention, consumer groups and faults."),
    "partitions": ViewEntry(
        "partitions",
        ("p",),
        "Partitions with leaders, replicas and faults.",
        {"": "topics", "broker=": "brokers"},
    ),
    "readers": ViewEntry("readers", (), "The groups that read a topic, with their lag.", {"": "topics"}),
    "idle": ViewEntry("idle_topics", ("unused",), "Topics without a write or a running reader, as in `:idle 30d`."),
    "topic-acls": ViewEntry("topic_acls", (), "The ACLs that apply to a topic.", {"": "topics"}),
    "brokers": ViewEntry("brokers", ("b",), "Brokers with state, leaders, replicas and disks."),
    "logdirs": ViewEntry("logdirs", ("ld",), "Log directories of the brokers.", {"": "brokers"}),
    "reassignments": ViewEntry("reassignments", ("ra",), "Partitions that are being moved, with their progress."),
    "transactions": ViewEntry("transactions", ("tx",), "Transactions, including open and hanging transactions."),
    "compaction": ViewEntry("compaction", ("co",), "Compacted topics with sizes and compaction settings."),
    "tiers": ViewEntry(
        "tiers", ("tier",), "Tiered topics with local and remote size, upload lag, errors.", {"": "topics"}
    ),
    "groups": ViewEntry("groups", ("g",), "Consumer groups with their lag in records and in time."),
    "lag": ViewEntry("lag", ("l",), "The partitions that a group reads, with its lag in each.", {"": "groups"}),
    "members": ViewEntry("members", (), "The members of a group, with their assigned partitions.", {"": "groups"}),
    "streams": ViewEntry("streams", ("st",), "Kafka Streams applications with instances, lag and internal topics."),
    **{name: entry for plugin in plugins() for name, entry in plugin.views.items()},
    "configs": ViewEntry(
        "configs",
        ("cfg",),
        "Topic, broker or group settings, with each value's source.",
        {"": "topics", "broker ": "brokers", "group ": "groups"},
    ),
    "acls": ViewEntry("acls", ("a",), "ACLs by principal and resource."),
    "quotas": ViewEntry("quotas", ("qu", "q"), "Quotas of users, client ids and IP addresses."),
    "clients": ViewEntry("clients", ("cl",), "Who writes and reads how much, and who is throttled.", {"": "topics"}),
    "users": ViewEntry("users", ("u",), "Users that log in with a password (SCRAM)."),
    "audit": ViewEntry("audit", ("au",), "List, undo or resume the cluster's changes."),
    "playbooks": ViewEntry("playbooks", ("pb",), "Playbooks: plan and run multi-step operations."),
    "jobs": ViewEntry("jobs", ("j",), "Changes started in this dashboard, running or finished."),
    "contexts": ViewEntry("contexts", ("ctx",), "Saved contexts; press enter to switch clusters."),
    "messages": ViewEntry(
        "messages",
        ("m", "records"),
        "Records of a topic: read, follow, search, write, export.",
        {"": "topics"},
    ),
    "more": ViewEntry("more", (), "List the dashboard views that have no numbered tab."),
    "help": ViewEntry("help", ("h", "?"), "Keyboard shortcuts of the current view and of all views."),
}
"""The views by name, in the order of the help."""


class NumberedTab(NamedTuple):
    """`view` is opened by the tab's number; the tab is also the active tab in the views of `below`."""

    label: str
    view: str
    below: tuple[str, ...] = ()


TABS: Final = (
    NumberedTab("Overview", "overview", ("causes", "muted", "ended")),
    NumberedTab("Topics", "topics", ("partitions", "messages", "configs", "readers", "topic-acls")),
    NumberedTab("Groups", "groups", ("lag", "members")),
    NumberedTab("Brokers", "brokers", ("logdirs",)),
    NumberedTab("Access", "acls", ("users",)),
    NumberedTab("Quotas", "quotas", ("clients",)),
    NumberedTab("Jobs", "jobs", ("reassignments", "audit")),
    NumberedTab("Playbooks", "playbooks"),
    NumberedTab("More", "more"),
)


def tab_number(views: Sequence[str]) -> int:
    """The active tab, from 0, for the views that led here. Drilling down stays in the tab where it began."""
    for view in [view for view in views if view != "overview"] or views:
        for number, tab in enumerate(TABS):
            if view == tab.view or view in tab.below:
                return number
    return len(TABS) - 1
