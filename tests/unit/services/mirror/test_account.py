"""The account of a source: its classes on generated sources, its stored form, its text, and the values of --leave."""

from __future__ import annotations

import json
import shlex
from random import Random
from types import SimpleNamespace
from typing import NamedTuple
from unittest.mock import Mock

import pytest
from support.generators.mirror_sources import GROUPS, TOPICS, GeneratedSelection, random_selection

from logctl.admin.contexts.target import ClusterTarget
from logctl.client.admin.offsets import OffsetAndMetadata
from logctl.common.advice import advising
from logctl.common.errors import OperationFailed, UsageError
from logctl.services.mirror.admin import account_schemas
from logctl.services.mirror.admin.account_acls import acl_items
from logctl.services.mirror.admin.account_report import account_document, account_lines, account_warnings, explanation
from logctl.services.mirror.admin.catch_up import FailoverRefused
from logctl.services.mirror.admin.left_behind import chosen_items, refuse_undecided
from logctl.services.mirror.admin.verify.verdict import whole_verdict
from logctl.services.mirror.model.account import AccountClass, AccountItem, AccountKind, AccountReason, SourceAccount
from logctl.services.mirror.model.account_records import account_entries, stored_account
from logctl.services.mirror.model.account_rules import MirrorCoverage, classify
from logctl.services.mirror.model.acl_rules import is_transactional, translate_acls
from logctl.services.mirror.model.control import COMPLETE_KEY, MirrorControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_records import GroupRecord, changed_entries, group_records
from logctl.services.mirror.model.group_rules import GroupTranslation, is_followed, next_record
from logctl.services.mirror.model.offset_map import Accuracy, Translation
from logctl.services.mirror.model.selection import is_selected
from logctl.services.mirror.model.source_inventory import InventoryGroup, SourceInventory
from logctl.wire.access_control import AccessControlEntry, AclOperation, AclPermission, AclResource, PatternType

pytestmark = pytest.mark.slow

TOPIC, GROUP = AccountKind.TOPIC, AccountKind.GROUP
DEFINITION = MirrorDefinition("old", "old", "id", "old", "new")
SESSION = SimpleNamespace(context="new")
INTERNAL_TOPICS = ("__consumer_offsets", "__mirror.third.control")


class World(NamedTuple):
    """`copied` and `moved` are what the target really has. Offsets in the `returned` topics belong to the target's
    originals, whatever becomes of these topics."""

    selection: GeneratedSelection
    inventory: SourceInventory
    account: SourceAccount
    copied: set[str]
    moved: set[tuple[str, str]]
    returned: set[str]

    def lacking(self) -> set[tuple[AccountKind, str, str]]:
        """The selected records and offsets that the target lacks, with their topics."""
        topics = {name for name in self.inventory.topics if self.selection.has_topic(name)} - set(INTERNAL_TOPICS)
        lacking = {(TOPIC, name, name) for name in topics - self.copied if self.inventory.topics[name] is not False}
        for name, group in self.inventory.groups.items():
            if self.selection.has_group(name) and not name.startswith("logctl-mirror."):
                read = (
                    {""} if group.offsets is None else {topic for topic, _ in group.offsets} & (topics | self.returned)
                )
                lacking |= {
                    (GROUP, name, "" if topic in self.returned else topic)
                    for topic in read
                    if (name, topic) not in self.moved
                }
        return lacking


def world(seed: int) -> World:
    random = Random(seed)
    topics, groups = random.sample(TOPICS, random.randint(1, 6)), random.sample(GROUPS, random.randint(0, 4))
    selection = random_selection(random, topics, groups)
    definition = DEFINITION._replace(**selection._asdict(), has_prefix=random.random() < 0.2)
    inventory = SourceInventory()
    inventory.topics = {name: random.choice((True, True, False, None)) for name in (*topics, *INTERNAL_TOPICS)}
    for name in (*groups, "logctl-mirror.third"):
        group_type = random.choice(("classic", "consumer", "share", "streams", "connect", "sr"))
        read = [] if group_type in ("connect", "sr") else random.sample(topics, random.randint(0, min(3, len(topics))))
        offsets = None if random.random() < 0.05 else {(topic, 0): 7 for topic in read}
        inventory.groups[name] = InventoryGroup(group_type, offsets, "denied")
    returned = {"new.orders"} if definition.has_prefix else set()
    reasons = (AccountReason.SERVICE_TOPIC, AccountReason.SERVICE_TOPIC, AccountReason.STOPPED)
    uncopied = {name: (random.choice(reasons), "why") for name in topics if random.random() < 0.2}
    uncopied |= dict.fromkeys(returned, (AccountReason.PREFIXED_COPY, ""))
    found = {name for name in topics if is_selected(definition, name) and random.random() < 0.9}
    copied, active = found - uncopied.keys(), {name for name in groups if random.random() < 0.1}
    records, moved = {}, set()
    shares = [name for name in groups if inventory.groups[name].group_type == "share"]
    obstacles = {name: "no share groups" for name in shares if random.random() < 0.5}
    for name, group in inventory.groups.items():
        for topic, _ in group.offsets or () if is_followed(definition, name) else ():
            if topic in copied | returned and random.random() < 0.95:
                is_carried = random.random() < 0.9 and name not in obstacles
                records[name, (topic, 0)] = GroupRecord(7, carried=7 if is_carried else None)
                moved |= {(name, topic)} if is_carried else set()
    coverage = MirrorCoverage(
        found, uncopied, records, returned=returned, active_on_target=active, group_obstacles=obstacles
    )
    return World(selection, inventory, classify(definition, inventory, coverage), copied, moved, returned)


WORLDS = 1500


def test_each_item_is_in_one_class_and_equal_is_never_said_while_something_is_missing() -> None:
    verdicts, reasons = set(), set()
    for seed in range(WORLDS):
        generated = world(seed)
        inventory, account = generated.inventory, generated.account
        expected = [(TOPIC, name) for name in inventory.topics] + [(GROUP, name) for name in inventory.groups]
        assert sorted(item.key for item in account.items) == sorted(expected), seed
        assert sum(account.counts().values()) == len(expected), seed
        lacking = {(kind, name) for kind, name, _ in generated.lacking()}
        assert {item.key for item in account.missing()} == lacking, seed
        verdict = whole_verdict(account, ["equal"])
        assert (verdict == "equal") == (not lacking), seed
        text = "\n".join(account_lines(account, "all"))
        for item in account.items:
            assert bool(item.detail) or item.account_class is not AccountClass.EXCLUDED, seed
            if item.account_class is AccountClass.LEFT_BEHIND:
                assert explanation(item)[0], seed
                assert item.name in text or item.reason is AccountReason.INTERNAL, seed
        assert not any(name in text for name in ("__consumer_offsets", "third")), seed
        verdicts.add(verdict)
        reasons.update(item.reason for item in account.items)
    assert verdicts == {"equal", "incomplete"}
    assert len(reasons) >= 14


def test_the_suggested_command_leaves_exactly_what_needs_a_decision() -> None:
    refusals = 0
    for seed in range(WORLDS):
        generated = world(seed)
        account = generated.account
        try:
            with advising(ClusterTarget(context="new")):
                refuse_undecided(SESSION, DEFINITION, account, set(), None, is_source_lost=False)
        except FailoverRefused as refused:
            words = shlex.split(refused.hint.rsplit("run `", 1)[1].removesuffix("`"))
        else:
            assert not account.undecided(), seed
            continue
        refusals += 1
        assert (words[:4], words[-2:]) == (["logctl", "mirror", "failover", "old"], ["-C", "new"]), seed
        left = chosen_items(account, words[5:-2:2])
        assert left <= {item.key for item in account.undecided()}, seed
        decided = account.leaving(left)
        assert not decided.undecided(), seed
        remaining = {
            (kind, name) for kind, name, topic in generated.lacking() if not {(kind, name), (TOPIC, topic)} & left
        }
        assert {item.key for item in decided.missing()} == remaining, seed
    assert refusals > WORLDS / 10


def stored(account: SourceAccount, time_ms: int = 5) -> MirrorControl:
    return MirrorControl("old", dict(account_entries(MirrorControl("old", {}), account, time_ms)))


def test_the_stored_reason_earlier_release_is_read_as_not_yet() -> None:
    account = SourceAccount((AccountItem(AccountKind.TOPIC, "late", AccountReason.NOT_YET, holds_data=True),))
    [(key, value)] = account_entries(MirrorControl("old", {}), account, 5)
    assert value.count(b'"not_yet"') == 1
    stored = stored_account(MirrorControl("old", {key: value.replace(b'"not_yet"', b'"earlier_release"')}))
    assert stored.items == account.items


def test_a_stored_account_has_the_same_counts_and_names_and_is_written_once() -> None:
    for seed in range(200):
        account = world(seed).account
        control = stored(account)
        assert account_document(stored_account(control), "old") == account_document(account, "old") | {"stored_ms": 5}
        assert account_entries(control, account, 6) == [], seed
    assert account_entries(control, account._replace(items=account.items[1:]), 6)
    assert stored_account(MirrorControl("old", {})) is None


def test_thousands_of_items_are_bounded_in_the_record_the_text_and_the_command() -> None:
    groups = [
        AccountItem(GROUP, f"console-consumer-{n}", AccountReason.RESERVED_NAME, "", True, True) for n in range(9999)
    ]
    account = SourceAccount((AccountItem(TOPIC, "_schemas", AccountReason.SERVICE_TOPIC, holds_data=True), *groups))
    control = stored(account)
    loaded = stored_account(control)
    assert len(control.records["account"]) < 300_000
    assert loaded.counts() == account.counts()
    assert account_document(loaded, "old")["missing"] == 10_000
    assert loaded.items[0].name == "_schemas"
    text = "\n".join(account_lines(account, "`logctl mirror account`"))
    assert len(text) < 2000
    assert "9,979 more" in text
    assert "`logctl mirror account`" in text
    with pytest.raises(FailoverRefused) as refused:
        refuse_undecided(SESSION, DEFINITION, account, set(), None, is_source_lost=False)
    assert refused.value.hint.endswith("--leave topic:_schemas --leave 'group:*'`")


def test_what_cannot_be_listed_is_unknown_and_not_none() -> None:
    unlisted = {AccountKind.ACL: "denied", GROUP: "broker 2 is away"}
    account = classify(DEFINITION, SourceInventory({"a": True}, unlisted=unlisted), MirrorCoverage({"a"}))
    lines = account_lines(account, None)
    assert "  ACLs: unknown (denied)" in lines
    assert "  SCRAM users, quotas, schema subjects: none" in lines
    assert ["broker 2 is away" in warning.message for warning in account_warnings(account)] == [True]
    assert whole_verdict(account, ["equal"]) != "equal"


@pytest.mark.parametrize(
    ("label", "error", "words"),
    [
        ("_schemas", UsageError, "topic:NAME"),
        ("user:ann", UsageError, "topic:NAME"),
        ("topic:_schema", OperationFailed, "did you mean _schemas"),
        ("topic:orders", OperationFailed, "--exclude orders"),
        ("topic:__consumer_offsets", OperationFailed, "matches no topic"),
        ("group:*", OperationFailed, "matches no group"),
    ],
)
def test_a_value_of_leave_that_names_nothing_to_leave_is_refused(label: str, error: type, words: str) -> None:
    inventory = SourceInventory(dict.fromkeys(("orders", "_schemas", "__consumer_offsets"), True))
    coverage = MirrorCoverage({"orders"}, {"_schemas": (AccountReason.SERVICE_TOPIC, "")})
    with pytest.raises(error) as refused:
        chosen_items(classify(DEFINITION, inventory, coverage), [label])
    assert words in refused.value.with_hint()


@pytest.mark.parametrize("label", ["group:ops-1", "group:ops-*"])
def test_leave_does_not_call_an_unreadable_group_copied(label: str) -> None:
    inventory = SourceInventory(groups={"ops-1": InventoryGroup("classic", None, "access is denied")})
    with pytest.raises(OperationFailed) as refused:
        chosen_items(classify(DEFINITION, inventory, MirrorCoverage()), [label])
    assert ("left behind" in refused.value.message, "access is denied" in refused.value.message) == (True, True)
    assert "--exclude-group" in refused.value.with_hint()


def test_a_share_group_is_not_moved_while_it_has_acknowledgements_on_the_target() -> None:
    partition, stored = ("orders", 0), {}
    inventory = SourceInventory({"orders": True}, {"tried": InventoryGroup("share", {partition: 12})})
    moving = GroupTranslation("tried", partition, partition, 12, kind="share")
    moving = moving._replace(translation=Translation(12, Accuracy.EXACT))
    acknowledged = moving._replace(target=OffsetAndMetadata(12), target_finished=18)
    for translation, reason in ((moving, None), (acknowledged, AccountReason.NOT_MOVED), (moving, None)):
        record = next_record(translation, stored.get(("tried", partition)))
        stored = group_records(MirrorControl("old", dict(changed_entries({}, {("tried", partition): record}))))
        account = classify(DEFINITION, inventory, MirrorCoverage({"orders"}, group_records=stored))
        assert account.items[-1].reason is reason


@pytest.mark.parametrize("has_prefix", [False, True])
@pytest.mark.parametrize(
    ("resource", "name", "pattern", "reason"),
    [
        (AclResource.TOPIC, "orders", PatternType.LITERAL, None),
        (AclResource.TOPIC, "*", PatternType.LITERAL, AccountReason.NARROWED),
        (AclResource.TRANSACTIONAL_ID, "t", PatternType.PREFIXED, AccountReason.NOT_SUPPORTED),
        (AclResource.TOPIC, "ord", PatternType.PREFIXED, None),
        (AclResource.GROUP, "*", PatternType.LITERAL, None),
        (AclResource.TOPIC, "pii", PatternType.LITERAL, AccountReason.RULE),
        (AclResource.TOPIC, "pi", PatternType.PREFIXED, AccountReason.RULE),
        (AclResource.TOPIC, "__consumer_offsets", PatternType.LITERAL, AccountReason.TOPICS_LEFT_BEHIND),
        (AclResource.CLUSTER, "kafka-cluster", PatternType.LITERAL, AccountReason.NOT_SUPPORTED),
    ],
)
def test_the_class_of_an_acl(resource: int, name: str, pattern: int, reason: AccountReason, has_prefix: bool) -> None:
    definition = DEFINITION._replace(excluded_topics=("pi*",), copies_acls=True, has_prefix=has_prefix)
    acl = AccessControlEntry(resource, name, pattern, "User:ann", "*", AclOperation.ALL, AclPermission.ALLOW)
    account = classify(definition, SourceInventory({"orders": True, "pii": True}), MirrorCoverage({"orders"}))
    translated = translate_acls(definition, [acl], ["orders"], [])
    wanted = translated.now | translated.held_back

    def reason_with(definition: MirrorDefinition, present: set[AccessControlEntry]) -> AccountReason | None:
        [item] = acl_items(definition, account, [acl], wanted, present)
        return item.reason

    assert reason_with(definition, wanted) is reason
    assert reason_with(definition, set()) is (AccountReason.NOT_YET if wanted else reason)
    [held_back] = acl_items(definition, account, [acl], wanted, (), wanted)
    assert held_back.reason is (reason or AccountReason.AT_FAILOVER)
    assert reason_with(definition._replace(copies_acls=False), set()) is AccountReason.NOT_REQUESTED


@pytest.mark.parametrize(
    ("name", "patterns", "has_members", "needs_decision"),
    [
        ("console-consumer-7", ("*",), False, False),
        ("console-consumer-7", ("*",), True, True),
        ("console-consumer-7", ("console-*",), False, True),
        ("console-consumer-billing", ("*",), False, True),
    ],
)
def test_only_an_exited_console_consumer_needs_no_decision(name, patterns, has_members, needs_decision) -> None:
    inventory = SourceInventory({"a": True}, {name: InventoryGroup("classic", {("a", 0): 1}, "", has_members)})
    account = classify(DEFINITION._replace(groups=patterns), inventory, MirrorCoverage({"a"}))
    assert bool(account.undecided()) == needs_decision
    assert name in "".join(account_lines(account, None))


def test_held_back_acls_count_as_copied_once_the_failover_is_complete() -> None:
    acls = tuple(AccountItem(AccountKind.ACL, str(number), AccountReason.AT_FAILOVER) for number in range(600))
    control = stored(SourceAccount(acls))
    assert stored_account(control).counts() == {(AccountKind.ACL, AccountClass.LEFT_BEHIND): 600}
    complete = MirrorControl("old", {**control.records, COMPLETE_KEY: b"{}"})
    assert stored_account(complete).counts() == {(AccountKind.ACL, AccountClass.COPIED): 600}


def test_kinds_and_reasons_that_release_0_4_lacks_are_stored_in_fields_of_their_own() -> None:
    reasons = AccountReason.AT_FAILOVER, AccountReason.DIFFERS, AccountReason.NARROWED
    items = [AccountItem(AccountKind.ACL, reason.value, reason) for reason in reasons]
    items.append(AccountItem(AccountKind.SETTING, "mode", AccountReason.NOT_YET))
    omitted = {(AccountKind.SETTING, AccountClass.LEFT_BEHIND): 2}
    account = SourceAccount(tuple(items), {AccountKind.SETTING: "denied"}, omitted=omitted)
    control = stored(account)
    fields = json.loads(control.records["account"])
    assert (fields["items"], fields["unlisted"], fields["omitted"]) == ([], {}, [["acl", "left_behind", 3]])
    assert stored_account(control)._replace(stored_ms=None) == account


@pytest.mark.parametrize(
    ("originals", "target_topic", "copies"),
    [
        ("allow ann *, allow bob b, deny bob *", "__consumer_offsets", "allow ann *"),
        ("allow * pub-, deny bob pub-1", "own", "allow * pub-, deny bob pub-1"),
        ("allow ann *, allow ann a", "own", "allow ann a"),
        ("allow ann a, deny * *", "own", "allow ann a, deny * a"),
        ("allow ann a-, deny ann a-1, deny ann b", "own", "allow ann a-, deny ann a-1"),
        ("allow ann own-, allow ann own-1, allow ann a-", "own", "allow ann a-"),
    ],
)
def test_transactional_ids_follow_the_writers_and_spare_the_target(originals, target_topic, copies) -> None:
    def acls(text: str, resource: int = AclResource.TRANSACTIONAL_ID) -> set[AccessControlEntry]:
        entries = set()
        for word, user, name in map(str.split, text.split(",")):
            pattern = PatternType.PREFIXED if name.endswith("-") else PatternType.LITERAL
            right = AclOperation.WRITE, AclPermission[word.upper()]
            entries.add(AccessControlEntry(resource, name, pattern, f"User:{user}", "*", *right))
        return entries

    source = acls(originals) | acls("allow ann orders, allow bob other", AclResource.TOPIC)
    definition = DEFINITION._replace(topics=("orders",))
    translated = translate_acls(definition, source, ["orders"], [], [target_topic], (), acls("allow eve own-1"))
    assert set(filter(is_transactional, translated.held_back)) == acls(copies)


def test_the_group_of_a_copied_registry_is_not_left_behind(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(account_schemas, "registry_of", Mock())
    monkeypatch.setattr(account_schemas, "reported_cluster_id", lambda *_: None)
    groups = {"schema-registry": InventoryGroup("logctl-registry", {}), "workers": InventoryGroup("connect", {})}
    coverage = MirrorCoverage(uncopied={"_schemas": (AccountReason.SERVICE_TOPIC, "")}, registry_topics={"_schemas"})
    account = classify(DEFINITION, SourceInventory({"_schemas": True}, groups), coverage)
    account = account_schemas.with_copied_registry(account, Mock(), DEFINITION)
    assert [item.name for item in stored_account(stored(account)).items if item.reason] == ["workers"]
