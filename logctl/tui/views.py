"""The list of views."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Final, NamedTuple


class ViewEntry(NamedTuple):
    """A view in the list of them. `about`: a sentence for help and palette. `named_in`: the views that list what
    the argument may name, by what stands before the name."""

    module: str
    aliases: tuple[str, ...]
    about: str
    named_in: Mapping[str, str] = MappingProxyType({})


VIEWS: Final[Mapping[str, ViewEntry]] = {
    "overview": ViewEntry("overview", ("ov",), "Health, traffic, lag, brokers, busiest topics and last changes."),
    "causes": ViewEntry("causes", (), "Root causes of cluster faults, with effects and fixes."),
    "topics": ViewEntry("topics", ("t",), "Topics with sizes, rates, retention, consumer groups and faults."),
    "partitions": ViewEntry(
        "partitions",
        ("p",),
        "Partitions with leaders, replicas and faults.",
        {"": "topics", "broker=": "brokers"},
    ),
    "readers": ViewEntry("readers", (), "The groups that read a topic, with their lag.", {"": "topics"}),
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
    "subjects": ViewEntry("subjects", ("schemas",), "Subjects of the schema registry with their latest schemas."),
    "versions": ViewEntry(
        "subject_versions", (), "The schema versions of a subject, with their differences.", {"": "subjects"}
    ),
    "connectors": ViewEntry("connectors", ("cn",), "Connectors with their tasks, lag and causes of failures."),
    "connector-settings": ViewEntry(
        "connector_settings", (), "Show a connector's settings and stack traces.", {"": "connectors"}
    ),
    "sql": ViewEntry("sql", (), "Query the records of topics with SQL."),
    "queries": ViewEntry("queries", (), "Continuous SQL queries with state, lag, and late and unreadable records."),
    "mirrors": ViewEntry("mirrors", (), "Mirrors that copy to this cluster, with state, delay and stopped partitions."),
    "mirror-partitions": ViewEntry(
        "mirror_partitions", (), "A mirror's partitions, with the reason if copying stopped.", {"": "mirrors"}
    ),
    "mirror-groups": ViewEntry(
        "mirror_groups", (), "Mirrored groups, with their source and target offsets.", {"": "mirrors"}
    ),
    "configs": ViewEntry(
        "configs",
        ("cfg",),
        "Topic, broker or group settings, with each value's source.",
        {"": "topics", "broker ": "brokers", "group ": "groups"},
    ),
    "acls": ViewEntry("acls", ("a",), "ACLs by principal and resource."),
    "quotas": ViewEntry("quotas", ("qu", "q"), "Quotas of users, client ids and IP addresses."),
    "users": ViewEntry("users", ("u",), "Users that log in with a password (SCRAM)."),
    "audit": ViewEntry("audit", ("au",), "List, undo or resume cluster changes made from this machine."),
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
"""Name of a view -> its module in `screens`, which has a class VIEW."""


class NumberedTab(NamedTuple):
    """`view` is opened by the tab's number; the tab is also the active tab in the views of `below`."""

    label: str
    view: str
    below: tuple[str, ...] = ()


TABS: Final = (
    NumberedTab("Overview", "overview", ("causes",)),
    NumberedTab("Topics", "topics", ("partitions", "messages", "configs", "readers", "topic-acls")),
    NumberedTab("Groups", "groups", ("lag", "members")),
    NumberedTab("Brokers", "brokers", ("logdirs",)),
    NumberedTab("Access", "acls", ("users",)),
    NumberedTab("Quotas", "quotas"),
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
