"""Show consumer, share and streams groups with members and lag; reset or delete offsets."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Annotated

from logctl.admin.catalogue.group_facts import (
    GROUPS_FACT,
    LAGS_FACT,
    MEMBERS_FACT,
    OFFSETS_FACT,
)
from logctl.admin.catalogue.history_arguments import Since, Step, Until
from logctl.admin.catalogue.read_registry import Poll, Repeat, read
from logctl.admin.catalogue.reset_arguments import ByDuration, FromFile, ShiftBy, ToDatetime, ToLatest, ToOffset
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.groups.listing import (
    DESCRIBED,
    LISTED,
    MEMBERS,
    described,
    group_row,
    member_item,
    with_tasks,
)
from logctl.admin.groups.peek_listing import PEEKED, peeked_item
from logctl.admin.lag.alerts import FailOn, alerts
from logctl.admin.lag.listing import LAG
from logctl.admin.listings.columns import Column
from logctl.admin.listings.listing import View
from logctl.admin.listings.units import duration_text
from logctl.admin.timeline.listing import GROUP_HISTORY
from logctl.common.advice import Command
from logctl.common.durations import parse_duration_s
from logctl.common.errors import UsageError
from logctl.common.unused_options import warn_of_unused

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session
    from logctl.admin.groups.groups import FoundGroups, GroupSelection

Group = Annotated[str, Argument("The group's name.", "GROUP")]
Groups = Annotated[
    tuple[str, ...], Argument("Exact group names, not patterns.", "GROUP", also=("--group",), also_adds=True)
]
Matching = Annotated[tuple[str, ...], Argument("Select all groups that match this shell pattern.", "PATTERN")]
AllGroups = Annotated[bool, Argument("Select all groups that have no members.")]
Topics = Annotated[
    tuple[str, ...],
    Argument(
        "Select the group's offsets in this topic, or in some of its partitions.",
        "TOPIC[:0,1]",
        also=("--input-topic",),
    ),
]
TopicsMatching = Annotated[
    tuple[str, ...], Argument("Select the group's offsets in the topics that match this shell pattern.", "PATTERN")
]
AllTopics = Annotated[
    bool, Argument("Select all topics in which the group has committed offsets.", also=("--all-input-topics",))
]
Patterns = Annotated[
    tuple[str, ...], Argument("Group names or shell patterns ('order*'). Default: all groups.", "GROUP")
]
GroupNames = Annotated[
    tuple[str, ...], Argument("Select this group, as --group of kafka-consumer-groups does.", "GROUP", "--group")
]
EveryGroup = Annotated[bool, Argument("Show all groups, as in kafka-consumer-groups. This is the default.")]
States = Annotated[str | None, Argument("Show only groups in these states, such as stable or empty.", "STATE,...")]
Kinds = Annotated[
    str | None,
    Argument(
        "Show only groups of these types: classic, consumer, share, streams.",
        "TYPE,...",
        "--type",
        aliases=("--group-type",),
    ),
]
Idle = Annotated[
    str | None, Argument("Select only groups that have had neither a member nor a commit for this long.", "DURATION")
]
LagLimit = Annotated[
    str | None, Argument("Show only groups whose total lag in records meets this condition, such as '>1000'.", "'>N'")
]
TimeLagLimit = Annotated[
    str | None,
    Argument(
        "Show only groups whose oldest unread record's age meets this condition, such as '>5m' or '<=30s'.",
        "'>DURATION'",
    ),
]
Times = Annotated[
    bool | None,
    Argument(
        "Fetch each lagging partition's oldest unread record to show its age. "
        "Default: for named groups and with --time-lag; otherwise most ages on a large cluster are estimates (~).",
        option="--time/--no-time",
    ),
]
Span = Annotated[
    str | None,
    Argument("Sample the lag for this long to compute rates and detect stalled groups.", "DURATION", "--for"),
]
FailLimit = Annotated[
    FailOn | None,
    Argument(
        "Exit with code 1 if a listed group's lag verdict is at least this severe (the choices are in order; "
        "'warning' covers every fault). With 'any', exit with code 1 if any group is listed."
    ),
]
Patience = Annotated[
    str | None,
    Argument(
        "How long an offset may stand still before it is stalled, or a transaction stay open before it blocks. "
        "Default: 90s or 2.5 of the group's commit intervals; 30s if the consumer reads its other partitions.",
        "DURATION",
    ),
]
ReadTopics = Annotated[
    tuple[str, ...],
    Argument(
        "Show only the groups that read this topic, with their lag in the topic or in these partitions.", "TOPIC[:0,1]"
    ),
]


# -- reads -------------------------------------------------------------------------------------------------------------


@read(LISTED, example="--state empty -o name", fact=GROUPS_FACT)
def list_(
    session: Session, groups: Patterns = (), *, state: States = None, kind: Kinds = None, idle: Idle = None
) -> View:
    """List groups of every type, with their states; on a terminal also members, lag and topics.

    Replaces kafka-groups --list, and --list of kafka-consumer-groups, kafka-share-groups and kafka-streams-groups.

    Details:
    --idle reads __consumer_offsets. A group that cannot be checked is named as an error, with exit code 4. The groups
    of SQL queries and mirrors are left out, with a warning. `logctl group delete` has the same option.
    """
    from logctl.admin.groups.groups import list_groups
    from logctl.common.patterns import is_pattern, report_listed

    def with_lag(view: View) -> View:
        from logctl.admin.lag.overviews import list_with_lag

        return list_with_lag(session, selection, view)

    idle_s = None if idle is None else parse_duration_s(idle)
    selection = _selection(groups, (), state, kind)
    found = list_groups(session.cluster, selection, session.deadline)
    if not (state or kind or found.failures):
        names = [name for name in groups if not is_pattern(name)]
        report_listed(names, (group.name for group in found.groups), "group", session.cluster.warn_operator)
    if idle_s is None:
        view = LISTED.view([group_row(group) for group in found.groups], found.failures, cluster_id=found.cluster_id)
        return view._replace(overview=with_lag, related=_lag_columns)
    from logctl.admin.groups.idle_groups import idle_groups

    search = idle_groups(session, found.groups, idle_s)
    for sentence in search.omissions:
        session.cluster.warn_operator(sentence)
    quiet, unknown, _ = search
    view = LISTED.view(
        [group_row(group) for group in quiet], {**found.failures, **unknown}, cluster_id=found.cluster_id
    )
    return view._replace(
        empty=f"no group is known to have been idle for {duration_text(idle_s * 1000)}",
        overview=with_lag,
        related=_lag_columns,
    )


@read(DESCRIBED, example="billing")
def describe(
    session: Session,
    groups: Patterns = (),
    *,
    named: GroupNames = (),
    all_groups: EveryGroup = False,
    state: States = None,
    kind: Kinds = None,
) -> View:
    """Show groups with their coordinator, members and assignments; on a terminal also their lag.

    A streams group shows its members' tasks, and the topics that keep it from being ready.
    Replaces kafka-consumer-groups --describe with --members and --state.
    """
    from logctl.admin.groups.streams_status import read_statuses

    def with_lag(view: View) -> View:
        from logctl.admin.health.causes.mutes import batch_jobs
        from logctl.admin.lag.overviews import descriptions_with_lag

        return descriptions_with_lag(session, _selection(groups, named, state, kind), view, batch_jobs)

    _warn_if_named(session, all_groups, groups or named)
    found = _describe(session, groups, named, state, kind)
    statuses = read_statuses(session.cluster, {group.name: group for group in found.groups}, session.deadline)
    expiries = {}
    if not all(group.members for group in found.groups):
        from logctl.admin.groups.offset_expiry import expiries_of

        expiries = expiries_of(session.cluster, found.groups, session.deadline)
    items = [described(group, statuses.get(group.name, ()), expiries.get(group.name)) for group in found.groups]
    return DESCRIBED.view(items, found.failures, cluster_id=found.cluster_id)._replace(overview=with_lag)


@read(MEMBERS, example="billing -o wide", watch=Repeat(), fact=MEMBERS_FACT)
def members(
    session: Session,
    groups: Patterns = (),
    *,
    named: GroupNames = (),
    all_groups: EveryGroup = False,
    state: States = None,
    kind: Kinds = None,
) -> View:
    """List the members of groups with their host, current assignment and target assignment.

    Replaces kafka-consumer-groups --describe --members --verbose.
    """
    _warn_if_named(session, all_groups, groups or named)
    found = _describe(session, groups, named, state, kind)
    items = [
        {"name": member.member_id, "group": group.name, **member_item(member)}
        for group in found.groups
        for member in group.members
    ]
    view = MEMBERS.view(items, found.failures, cluster_id=found.cluster_id)
    return view._replace(columns=with_tasks(view.columns)) if items and all(item["tasks"] for item in items) else view


def _warn_if_named(session: Session, all_groups: bool, names: tuple[str, ...]) -> None:
    if names:
        warn_of_unused(session.front_end.warn, "with the name of a group", {"--all-groups": all_groups})


def _describe(
    session: Session, groups: Sequence[str], named: Sequence[str], state: str | None, kind: str | None
) -> FoundGroups:
    from logctl.admin.groups.groups import describe_groups
    from logctl.client.coordinators import Coordinators

    return describe_groups(Coordinators(session.cluster), _selection(groups, named, state, kind), session.deadline)


def _selection(groups: Sequence[str], named: Sequence[str], state: str | None, kind: str | None) -> GroupSelection:
    """Which groups the flags mean. Raises UsageError for a state or a type that does not exist."""
    from logctl.admin.groups.groups import GroupSelection
    from logctl.client.admin.group_kinds import CLASSIC, CONSUMER, SHARE, STATES, STREAMS

    states = _words(state, "--state", "state", STATES)
    kinds = _words(kind, "--type", "type", (CLASSIC, CONSUMER, SHARE, STREAMS))
    return GroupSelection(tuple(dict.fromkeys([*groups, *named])), states, kinds)


def _words(text: str | None, flag: str, noun: str, known: Sequence[str]) -> tuple[str, ...]:
    """The words between the commas, in small letters."""
    words = tuple(word.strip().lower() for word in (text or "").split(",") if word.strip())
    for word in words:
        if word not in map(str.lower, known):
            raise UsageError(f"{flag} {word}: there is no such group {noun}", f"choose from: {', '.join(known)}")
    return words


@read(
    LAG,
    example="billing --for 30s\n--topic orders --summary\n--summary --lag '>1000' --time-lag '>5m' --fail-on stopped",
    watch=Repeat(),
    all_contexts=True,
    fact=[LAGS_FACT, OFFSETS_FACT],
)
def lag(
    session: Session,
    groups: Patterns = (),
    *,
    named: GroupNames = (),
    all_groups: EveryGroup = False,
    state: States = None,
    kind: Kinds = None,
    topic: ReadTopics = (),
    summary: Annotated[bool, Argument("Show one row per group instead of per partition, the worst lag first.")] = False,
    lag: LagLimit = None,
    time_lag: TimeLagLimit = None,
    fail_on: FailLimit = None,
    time: Times = None,
    window: Span = None,
    patience: Patience = None,
) -> Poll:
    """Show the lag of groups in records and in time, and whether the groups keep up.

    A partition without a committed offset shows '-', and the total is then a minimum, marked with '+'. Replaces
    kafka-consumer-groups --describe.

    Details:
    Lag is measured to the last stable offset, so a group that has read everything shows 0 on transactional topics too.
    Records after an open transaction are counted separately. Rates, the time to catch up, and verdicts such as
    'stalled' need several samples: a table on a terminal waits up to 12 seconds for them, and --for and --watch take
    more.

    For a share group, COMMITTED is the start offset and the lag counts unfinished records. logctl nodes also report how
    many are waiting, in flight and redelivered, and the record at the front of the window. The lag includes aborted
    records until a member fetches past them. Apache Kafka does not report which record is the first unfinished one, so
    the time lag may be a minimum there.

    With --fail-on the exit code is 1 if a group has the given verdict or a worse verdict, 0 if no group does, 4 if part
    of the cluster did not respond or --time-lag lacks an age, and 7 if no broker responded. Brokers omit the groups and
    topics that the user may not describe, so give a monitoring user `describe` on both. With --patience or --fail-on,
    sampling goes on, also beyond --for, until the verdicts that decide the exit code are known.
    """
    from logctl.admin.groups.lag_figures import AgePrecision
    from logctl.admin.health.causes.mutes import batch_jobs
    from logctl.admin.lag.report import lag_poller

    _warn_if_named(session, all_groups, groups or named)
    limits = alerts(lag, time_lag, fail_on)
    if time_lag is not None and time is False:
        raise UsageError("--time-lag needs the ages that --no-time leaves out", "leave out --no-time")
    patience_s, span_s = (None if text is None else parse_duration_s(text) for text in (patience, window))
    asked = {None: AgePrecision.ESTIMATED, True: AgePrecision.EXACT, False: AgePrecision.NONE}[time]
    selection, times = _selection(groups, named, state, kind), asked if time_lag is None else AgePrecision.EXACT
    return lag_poller(
        selection,
        topic,
        limits,
        summary=summary,
        times=times,
        span_s=span_s,
        patience_s=patience_s,
        batch_jobs=batch_jobs,
    )


@read(GROUP_HISTORY, example="billing\nbilling --since 6h --until 4h --step 1m -o csv")
def history(
    session: Session,
    group: Group,
    *,
    since: Since = None,
    until: Until = None,
    step: Step = None,
    topic: Annotated[tuple[str, ...], Argument("Count only this topic of the group.", "TOPIC")] = (),
    max_bytes: Annotated[str, Argument("Read at most this much of __consumer_offsets.", "SIZE")] = "48MiB",
) -> View:
    """Show a group's lag, writes and reads over time, with its stalls, rebalances and changes.

    A terminal gets charts; a pipe and -o wide get a table. The figures come from the cluster's own logs, so nothing has
    to run beforehand. What the cluster no longer knows is a gap with its reason.

    Details:
    Writes are counted by the records' timestamps, and reads by the group's commits. Lag, reads and events need the
    right to read __consumer_offsets. Times are in UTC.
    """
    from logctl.admin.groups.group_history import group_history
    from logctl.admin.listings.period import parse_period
    from logctl.admin.past_changes.history_events import with_changes
    from logctl.admin.timeline.views import history_view
    from logctl.common.amounts import size_bytes

    period, limit = parse_period(since, until, step), size_bytes(max_bytes) or 0
    if not 1 << 10 <= limit <= 1 << 30:
        raise UsageError(f"--max-bytes {max_bytes} is not a size from 1KiB to 1GiB", "write a size such as 100MiB")
    past = group_history(
        session.cluster,
        group,
        period,
        session.deadline,
        topic,
        int(limit),
        partial(with_changes, session),
        watches=True,
    )
    return history_view(past, session.cluster.cluster_id, group)


@read(PEEKED, example="billing -n 3")
def peek_(
    session: Session,
    group: Annotated[str | None, Argument("The name of the group.", "GROUP")] = None,
    *,
    named: GroupNames = (),
    topic: Topics = (),
    after: Annotated[
        int, Argument("Number of records to show, starting at each committed offset.", aliases=("-n",))
    ] = 1,
    before: Annotated[int, Argument("Number of records to show before each committed offset.")] = 1,
) -> View:
    """Show the records that a group will read next, in each partition where it lags.

    With --topic, partitions without lag are shown too. Partitions with records in which the group has no offset are
    named in a warning. The command neither joins the group nor commits offsets.
    """
    from logctl.admin.groups.peek import peek
    from logctl.admin.listings.wording import join_names
    from logctl.admin.partitions.dashed_names import partition_words
    from logctl.admin.partitions.partitions import parse_places

    names = [*dict.fromkeys([group, *named] if group else named)]
    if not names:
        raise UsageError("no group was named", f"run {Command('group list')} to list the groups")
    if len(names) > 1:
        raise UsageError(f"group peek takes one group, but {len(names)} were named")
    scope = tuple(parse_places(partition_words(session, topic)).items())
    found, unstarted = peek(session.cluster, names[0], session.deadline, scope=scope, before=before, after=after)
    view = PEEKED.view([peeked_item(peeked) for peeked in found.groups], found.failures, cluster_id=found.cluster_id)
    if not unstarted:
        return view._replace(empty=f"group {names[0]} has no unread records after its committed offsets")
    places = join_names(f"{entry.topic}:{entry.partition}" for entry in unstarted)
    session.front_end.warn(
        f"group {names[0]} has no offset in {places}; the records there may be unread, and are not shown: read them "
        f"with {Command('record consume TOPIC --partition NUMBER --from beginning')}"
    )
    return view._replace(empty=f"group {names[0]} has no record to show in the other partitions")


# -- changes -----------------------------------------------------------------------------------------------------------


@change(
    actions="group.set_offsets",
    risk=Risk.DISRUPTIVE,
    example={"groups": ["billing"], "topic": ["orders"], "to_earliest": True},
    restricted_by=("topics_matching",),
)
def reset(
    groups: Groups = (),
    *,
    matching: Matching = (),
    all_groups: AllGroups = False,
    topic: Topics = (),
    topics_matching: TopicsMatching = (),
    all_topics: AllTopics = False,
    to_earliest: Annotated[bool, Argument("Reset to the earliest offset of each partition.")] = False,
    to_latest: ToLatest = False,
    to_current: Annotated[
        bool, Argument("Keep each committed offset; use the latest offset where none is committed.")
    ] = False,
    to_offset: ToOffset = None,
    shift_by: ShiftBy = None,
    to_datetime: ToDatetime = None,
    by_duration: ByDuration = None,
    from_file: FromFile = None,
    wait: Annotated[bool, Argument("Wait up to 5 minutes for the group to become empty.")] = False,
    remove_members: Annotated[
        bool, Argument("First remove the groups' members; running consumers rejoin at the new offsets.")
    ] = False,
) -> Unresolved:
    """Reset the committed offsets of groups: to earliest, latest, a time or an offset, or from a file.

    The groups must be empty, or be emptied by --remove-members; a group that does not exist is created. --dry-run shows
    the old and new offset of each partition. Replaces --reset-offsets of kafka-consumer-groups and kafka-share-groups.

    Details:
    An out-of-range offset is replaced by the nearest valid offset, with a warning. A time after the last record means
    the latest offset. An offset beyond the end or a future time is refused if the group would skip unread records.
    """
    from logctl.admin.groups.chosen import ChosenGroups
    from logctl.admin.groups.reset import ResetTarget, ResetTo
    from logctl.admin.groups.reset_request import ResetRequest, moment, one_target, topics_of

    target = one_target(
        [
            ResetTarget(ResetTo.EARLIEST) if to_earliest else None,
            ResetTarget(ResetTo.LATEST) if to_latest else None,
            ResetTarget(ResetTo.CURRENT) if to_current else None,
            None if to_offset is None else ResetTarget(ResetTo.OFFSET, to_offset),
            None if shift_by is None else ResetTarget(ResetTo.SHIFT, shift_by),
            *moment(to_datetime, by_duration),
            None if from_file is None else ResetTarget(ResetTo.FILE),
        ]
    )
    topics = topics_of(topic, all_topics, patterns=topics_matching, from_file=from_file is not None)
    chosen = ChosenGroups(groups, matching, all_groups)
    return ResetRequest(chosen, target, topics, from_file, wait, remove_members, patterns=topics_matching)


@change(
    actions="group.set_offsets",
    risk=Risk.DISRUPTIVE,
    example={"source": "billing", "target": "billing-canary"},
    restricted_by=(("topic", "topics_matching"),),
)
def clone_offsets(
    source: Annotated[
        str,
        Argument(
            "The group to copy offsets from.",
            "FROM",
            missing="two groups must be named: the group to copy offsets from, and the group to copy them to",
        ),
    ],
    target: Annotated[
        str,
        Argument(
            "The group to copy offsets to; created if missing.",
            "TO",
            missing="name the group to copy offsets from, then the group to copy them to",
        ),
    ],
    *,
    topic: Annotated[tuple[str, ...], Argument("Copy only the offsets of this topic.", "TOPIC")] = (),
    topics_matching: Annotated[
        tuple[str, ...], Argument("Copy only the offsets of topics that match this shell pattern.", "PATTERN")
    ] = (),
) -> Unresolved:
    """Copy the committed offsets of one group to another group.

    Group TO must be empty or not exist yet. Group FROM may keep consuming.
    """
    from logctl.admin.groups.operations import CloneOffsets

    return CloneOffsets(source, target, topic, patterns=topics_matching)


@change(actions="group.delete", risk=Risk.DESTRUCTIVE, example={"groups": ["billing-canary"]}, restricted_by=("idle",))
def delete(
    groups: Groups = (),
    *,
    matching: Matching = (),
    all_groups: AllGroups = False,
    idle: Idle = None,
    if_exists: Annotated[bool, Argument("Do not fail if a group does not exist.")] = False,
) -> Unresolved:
    """Delete empty groups and their committed offsets.

    --idle narrows the selection: `--all-groups --idle 3d` deletes what `logctl group list --idle 3d` lists.
    Replaces kafka-consumer-groups --delete, kafka-share-groups --delete and kafka-streams-groups --delete.
    """
    from logctl.admin.groups.chosen import ChosenGroups, DeleteChosen

    idle_s = None if idle is None else parse_duration_s(idle)
    return DeleteChosen(ChosenGroups(groups, matching, all_groups), if_exists, idle_s)


@change(actions="group.set_offsets", risk=Risk.DESTRUCTIVE, example={"group": "billing", "topic": ["orders"]})
def delete_offsets(
    group: Group,
    *,
    topic: Topics = (),
    topics_matching: TopicsMatching = (),
    all_topics: AllTopics = False,
    if_exists: Annotated[bool, Argument("Do not fail if the group does not exist.")] = False,
) -> Operation | Unresolved:
    """Delete a group's committed offsets in the given topics. Refused for a topic that the group is consuming.

    Replaces kafka-consumer-groups --delete-offsets and kafka-share-groups --delete-offsets.
    """
    from logctl.admin.groups.operations import DeleteOffsets
    from logctl.admin.groups.reset_request import topics_of
    from logctl.admin.partitions.dashed_names import for_partitions

    def build(words: tuple[str, ...]) -> Operation:
        scope = topics_of(words, all_topics, patterns=topics_matching) or ()
        return DeleteOffsets(group, scope, if_exists=if_exists, patterns=topics_matching)

    return for_partitions(topic, build, is_strict=True)


@change(actions="member.remove", risk=Risk.DISRUPTIVE, example={"group": "billing", "everyone": True})
def remove_members(
    group: Group,
    members: Annotated[
        tuple[str, ...], Argument("The members to remove: member ids, group instance ids or client ids.", "MEMBER")
    ] = (),
    *,
    everyone: Annotated[bool, Argument("Remove all members of the group.", option="--all")] = False,
    if_exists: Annotated[bool, Argument("Do not fail if the group or a member does not exist.")] = False,
) -> Unresolved:
    """Remove members from a group, so that their partitions are reassigned immediately.

    Use this for crashed consumers, which otherwise stay in the group until their session times out. A consumer that is
    still running rejoins. Works for groups of every type.
    """
    from logctl.admin.groups.members import RemoveMembers

    if everyone and members:
        raise UsageError("--all cannot be combined with member names")
    return RemoveMembers(group, None if everyone else members, if_exists=if_exists)


def _lag_columns() -> tuple[str, Sequence[Column]]:
    from logctl.admin.lag.listing import SUMMARY

    return Command("group lag --summary").line, SUMMARY
