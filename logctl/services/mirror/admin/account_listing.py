"""The JSON of a source's account, and the listing of `mirror account`."""

from __future__ import annotations

from typing import Annotated, Final, TypedDict

from logctl.admin.listings.columns import DETAIL, USEFUL, count, plain
from logctl.admin.listings.listing import Listing, OfCluster


class ListedAccountItem(TypedDict):
    kind: Annotated[str, "topic, group, acl, user, quota, subject or setting"]
    name: str
    status: Annotated[str, "the item's class: copied, excluded (by a rule of the operator) or left_behind"]
    reason: Annotated[str | None, "why the item is not copied, as a code such as service_topic"]
    rule: Annotated[str | None, "the operator's rule that excludes the item, such as --exclude 'test-*'"]
    problem: Annotated[str | None, "why the item is left behind"]
    advice: Annotated[str | None, "how to copy an item that is left behind"]
    is_selected: Annotated[bool, "whether the mirror's options ask for the item"]
    holds_data: Annotated[
        bool | None, "whether a topic has records, or a group has offsets; null if unknown, and for other kinds"
    ]
    needs_decision: Annotated[bool, "whether `mirror failover` refuses until --leave names the item"]
    group_type: Annotated[str | None, "classic, consumer, share, streams, or another protocol, such as connect"]
    uncopied_topics: Annotated[list[str], "the topics that are not copied, and in which the group has offsets"]
    deleted_records: Annotated[
        int,
        "upper limit of a topic's copied records that were deleted on the target while the source has them; of a "
        "group, those that the group has yet to read",
    ]
    other_mirror: Annotated[str | None, "another mirror of the same source that copies the item"]


class AccountCounts(TypedDict):
    kind: Annotated[str, "topic, group, acl, user, quota, subject or setting"]
    copied: int
    excluded: int
    left_behind: Annotated[int, "includes the internal items"]
    internal: Annotated[int, "number of Kafka's internal topics, and of the topics and groups of mirrors"]
    unlisted: Annotated[str | None, "why the source may have further items of this kind; the counts are lower limits"]


class AccountSummary(TypedDict):
    mirror: str
    stored_ms: Annotated[
        int | None, "when the mirror stored this account, which it does at each change; null: the source was read now"
    ]
    counts: list[AccountCounts]
    missing: Annotated[int, "number of selected topics and groups that hold records or offsets, and are left behind"]
    pattern_warnings: Annotated[list[str], "patterns of the mirror that match nothing, or may be regular expressions"]


class ListedAccount(AccountSummary):
    items: Annotated[
        list[ListedAccountItem],
        "the items that are left behind, and the groups of which some offsets are not moved: at most 1,000, those that "
        "need a decision first; in a dry run, all items",
    ]


class AccountFacts(OfCluster, AccountSummary):
    """What the document of `mirror account` holds besides the items."""


class WithAccounts(OfCluster):
    accounts: Annotated[list[ListedAccount], "for each mirror, the account of its source cluster"]


SOURCE_ACCOUNT: Final = Listing(
    "items",
    ListedAccountItem,
    (
        plain("KIND", "kind"),
        plain("NAME", "name"),
        plain("STATUS", "status"),
        plain("SELECTED", "is_selected", spare=DETAIL),
        plain("HOLDS-DATA", "holds_data", spare=USEFUL),
        plain("REASON", "reason"),
        plain("RULE", "rule", spare=USEFUL),
        plain("NEEDS-DECISION", "needs_decision", wide=True),
        plain("GROUP-TYPE", "group_type", wide=True),
        plain("UNCOPIED-TOPICS", "uncopied_topics", wide=True),
        plain("PROBLEM", "problem", wide=True, prose=True),
        plain("ADVICE", "advice", wide=True, prose=True),
        count("DELETED-RECORDS", "deleted_records", wide=True),
        plain("OTHER-MIRROR", "other_mirror", wide=True),
    ),
    also=AccountFacts,
)
