"""An operator's settings, waiting changes and the held retention of a copy, without a cluster."""

from __future__ import annotations

import random
from types import SimpleNamespace

import pytest

from logctl.client.admin.configs import HELD_RETENTION, TopicSettings
from logctl.services.mirror.admin.setting_reports import decision_hint
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.copy_settings import (
    CopySettings,
    SettingDifference,
    effective_values,
    plan_copy,
    set_values,
    settings_to_release,
)
from logctl.services.mirror.model.expired_records import ExpirySearch
from logctl.services.mirror.model.topic_plan import PlannedTopic
from logctl.services.mirror.model.topic_records import StoredTopic, decision_entry, stored_topics, topic_entry
from logctl.services.mirror.model.topic_settings import UNLIMITED, deleting_changes
from logctl.wire.records import NewRecord, build_batch, read_header

MS, BYTES, POLICY, LAG = "retention.ms", "retention.bytes", "cleanup.policy", "min.compaction.lag.ms"
DEFAULTS = {MS: "700", BYTES: "-1", POLICY: "delete", LAG: "0", "segment.ms": "700"}
CHOICES = {
    MS: ("-1", "1", "700", "900", UNLIMITED),
    BYTES: ("-1", "5", "50"),
    POLICY: ("delete", "compact", "compact,delete"),
    LAG: ("0", "9"),
    "segment.ms": ("1", "700"),
}
TOPIC_ID = b"t" * 16


def settings(overrides: dict[str, str]) -> TopicSettings:
    return TopicSettings(DEFAULTS | overrides, set(overrides))


class SimulatedCopy:
    """A copy with records, and its record in the control topic."""

    def __init__(self) -> None:
        self.source: dict[str, str] = {}
        self.target: dict[str, str] = {}
        self.records = dict([topic_entry("t", StoredTopic(TOPIC_ID, {}))])

    @property
    def stored(self) -> StoredTopic:
        return stored_topics(MirrorControl("m", dict(self.records)))["t"]

    @property
    def values(self) -> dict[str, str]:
        return effective_values(DEFAULTS | self.target, self.stored.held_back)

    def follow(self) -> dict[str, str]:
        """One round. Returns the changes."""
        plan, memory = plan_copy(
            settings(self.source), settings(self.target), self.stored.held_back, self.stored.settings
        )
        self.target |= plan.changes
        memory = memory._replace(left={**memory.left, **plan.changes})
        self.records.update([topic_entry("t", StoredTopic(TOPIC_ID, plan.held_back, settings=memory))])
        return plan.changes

    def decide(self, name: str, *, keeps: bool) -> None:
        memory = self.stored.settings
        self.records.update([decision_entry("t", TOPIC_ID, name, {**memory.own, **memory.waiting}[name], keeps)])


@pytest.mark.parametrize("seed", range(60))
def test_no_round_deletes_records_unasked_or_replaces_an_operators_value(seed: int) -> None:
    generator, copy = random.Random(seed), SimulatedCopy()
    copy.follow()
    for _ in range(40):
        name, accepted = generator.choice(list(CHOICES)), set()
        memory, value, action = copy.stored.settings, generator.choice(CHOICES[name]), generator.randrange(5)
        if action == 0 and value != (DEFAULTS | copy.source)[name]:
            copy.target[name] = value
        elif action == 1 and name in memory.waiting:
            copy.decide(name, keeps=True)
        elif action == 2 and name in {**memory.own, **memory.waiting}:
            copy.decide(name, keeps=False)
            accepted.add(name)
        else:
            copy.source[name] = value
        before = copy.values
        copy.follow()
        memory, after = copy.stored.settings, copy.values
        assert (
            deleting_changes(before, {key: after[key] for key in after if after[key] != before[key]}).keys() <= accepted
        )
        assert all(after[key] == before[key] == own.copy for key, own in memory.own.items())
        assert {key for key in after if after[key] != (DEFAULTS | copy.source)[key]} <= {*memory.own, *memory.waiting}
        if "delete" in after[POLICY] and after[MS] not in ("-1", UNLIMITED) and MS not in memory.own:
            assert copy.target[MS] == HELD_RETENTION


def test_a_copy_of_the_earlier_release_has_no_operators_value_and_loses_nothing() -> None:
    target = settings({MS: "900", "segment.ms": "5"})
    plan, memory = plan_copy(settings({MS: "1"}), target, {}, CopySettings(set_values(target)))
    assert (plan.changes, plan.held_back) == ({MS: HELD_RETENTION, "segment.ms": "700"}, {MS: "900"})
    assert (memory.own, memory.waiting) == ({}, {MS: ("900", "1")})


def test_a_copy_of_the_earlier_release_can_fail_over_without_another_round() -> None:
    def is_followed(source: dict[str, str]) -> bool:
        topic = PlannedTopic("t", "t", TOPIC_ID, 1, 1, settings(source), TOPIC_ID, 1, settings({}))
        topic.plan_settings({}, None)
        return topic.is_followed(StoredTopic(TOPIC_ID, {}))

    assert [is_followed(source) for source in ({}, {MS: "900"}, {MS: "1"})] == [True, False, False]


def test_an_empty_topic_takes_every_change_but_keeps_a_longer_limit_that_it_was_given() -> None:
    plan, memory = plan_copy(settings({BYTES: "5"}), settings({MS: "-1"}), {}, None, is_empty=True)
    assert (plan.changes, memory.own, memory.waiting) == ({BYTES: "5"}, {MS: ("-1", "700")}, {})


def test_an_announced_change_is_not_an_operators_after_a_crash() -> None:
    memory = CopySettings(writing={"segment.ms": "1"})
    plan, memory = plan_copy(settings({MS: "-1"}), settings({"segment.ms": "1"}), {}, memory)
    assert (plan.changes["segment.ms"], memory.own) == ("700", {})


def test_a_kept_retention_stays_held_and_follows_again_when_it_is_unset() -> None:
    copy = SimulatedCopy()
    copy.source[MS] = "1"
    copy.follow()
    copy.decide(MS, keeps=True)
    copy.source[MS] = "900"
    copy.follow()
    assert (copy.target[MS], copy.values[MS]) == (HELD_RETENTION, "700")
    assert copy.stored.settings.own == {MS: SettingDifference("700", "900")}
    del copy.target[MS]
    copy.follow()
    assert (copy.values[MS], copy.stored.settings.own) == ("900", {})


def test_the_largest_retention_is_an_operators_value() -> None:
    copy = SimulatedCopy()
    copy.follow()
    copy.target[MS] = UNLIMITED
    copy.follow()
    assert (copy.stored.held_back, copy.stored.settings.own) == ({}, {MS: (UNLIMITED, "700")})


def test_the_advice_on_a_waiting_change_also_fits_an_operators_value_from_before_an_upgrade() -> None:
    hint = decision_hint("m", ["t"])
    assert hint.index("--keep") < hint.index("if the source")


def test_a_target_that_refuses_the_held_value_gets_the_real_retention() -> None:
    plan, _ = plan_copy(settings({MS: "900"}), settings({}), {}, None, may_hold=False)
    assert (plan.changes, plan.held_back) == ({MS: "900"}, {})


@pytest.mark.parametrize(
    ("present", "changes", "deleting"),
    [
        ({}, {POLICY: "compact", MS: "1"}, {POLICY, MS}),
        ({POLICY: "compact"}, {POLICY: "delete", MS: "-1"}, set()),
        ({POLICY: "compact"}, {POLICY: "delete"}, {POLICY}),
        ({POLICY: "compact", LAG: "9"}, {LAG: "0", MS: "1"}, {LAG}),
        ({POLICY: "compact,delete"}, {POLICY: "compact", MS: "1"}, set()),
    ],
)
def test_the_changes_that_delete_records(present: dict, changes: dict, deleting: set) -> None:
    assert deleting_changes(DEFAULTS | present, changes).keys() == deleting


def test_a_local_retention_does_not_exceed_the_released_retention() -> None:
    target = settings({MS: HELD_RETENTION, "local.retention.ms": "900"})
    assert settings_to_release(target, {MS: "700"}, CopySettings()) == {MS: "700", "local.retention.ms": "700"}


@pytest.mark.parametrize(
    ("batches", "offset"),
    [
        ("r10 m90 r20 m90 r60 m90 r10", 4),
        ("a90 m90 r10 r60", 3),
        ("r999 r60 m20 r10 m90 r60", 5),
        ("r10 r999 m90 r10", 1),
        ("r-1 m90", 0),
        ("r70 m20 r-1 m30 r70 m60", 4),
        ("n10 n70 m20", 1),
        ("n10 n999 n20 n999 n70", 3),
        ("n10 n-1 n20 m30", 1),
        ("r10 m90 r10 m90 r10 m90 r10 m90", 6),
    ],
)
def test_records_expire_by_their_own_time_or_their_markers_whichever_is_earlier(batches: str, offset: int) -> None:
    """r: records, n: records outside a transaction, a: aborted records, m: a marker; each with its time. It is 100
    now, and the cutoff is 50."""
    search = ExpirySearch(0, 6, 9, 50)
    for number, batch in enumerate(batches.split()):
        times = dict.fromkeys(("base_timestamp", "max_timestamp"), int(batch[1:]))
        kinds = {"is_control": batch[0] == "m", "is_transactional": batch[0] != "n"}
        header = SimpleNamespace(last_offset=number, count=1, **times, **kinds)
        search.take([(memoryview(b""), header, batch[0] in "rn")], 100)
    assert search.offset == offset


@pytest.mark.parametrize("codec", ["none", "gzip"])
@pytest.mark.parametrize(("times", "offset"), [((10, 5, 20), 3), ((10, -1, 20), 0), ((10, 20, -1), 0)])
def test_an_undated_record_keeps_its_batch(times: tuple[int, ...], offset: int, codec: str) -> None:
    value = b"\x15"  # the delta from 10 to -1
    batch = build_batch([NewRecord(None, value, (), time_ms) for time_ms in times], compression=codec)
    search = ExpirySearch(0, 6, 9, 50)
    search.take([(memoryview(batch), read_header(batch), True)], 100)
    assert search.offset == offset
