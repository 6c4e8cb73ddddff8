"""Which ACLs a change selects, what it refuses, and when it warns of lost or kept access."""

from contextlib import nullcontext
from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import fix_results, offline_session

from logctl.admin.acls import access_settings, acls, consequences
from logctl.admin.acls.access_settings import ALLOW_WITHOUT_ACL, SUPER_USERS, AuthorizerSettings
from logctl.admin.acls.acls import RANGES
from logctl.admin.acls.arguments import filter_of, preset_of, principals_of
from logctl.admin.acls.explanations import acl_command
from logctl.admin.acls.rules import (
    CLUSTER_NAME,
    Filter,
    PrincipalsAndHosts,
    Rule,
    code_of,
    consumer_rules,
    entry_of,
    pattern_meant,
    producer_rules,
    rule_of,
)
from logctl.admin.changes.guard import unallowed
from logctl.admin.changes.operation import Plan, StateFiles
from logctl.admin.changes.snapshot import Snapshot
from logctl.common.errors import OperationFailed, Unsupported, UsageError

PLAIN_KAFKA = Mock(fact=lambda _: Mock(obstacle=""))
OPEN, HIDDEN_DEFAULT = {"allow_without_acl": True}, {"allow_without_acl": None}
ANN_IS_SUPER = {"super_users": {"User:ann"}}


def rule(text):
    """Parse 'allow ann read pay* 10.0.0.1'. The resource is a topic, a prefix or `cluster`; the host is optional."""
    permission, user, operation, name, host = [*text.split(), "*"][:5]
    resource = ("cluster", CLUSTER_NAME) if name == "cluster" else ("topic", name.rstrip("*") or "*")
    return Rule(
        f"User:{user}", host, *resource, "prefixed" if name[1:].endswith("*") else "literal", operation, permission
    )


def rules(texts):
    return [rule(text) for text in texts.split(",") if text]


def seen(present, **fields):
    return Snapshot(states={acls.EVERY: {"rules": [acl._asdict() for acl in present], **fields}})


STORED = rules(
    "allow ann read pay, deny ann read pay, allow ann read pay*, allow anna all payroll,allow * write * 0:0:0:0:0:0:0:1"
)
PAY = [("topic", "pay")]


@pytest.mark.parametrize(
    ("arguments", "removed"),
    [
        ({"principals": ["User:ann"]}, [0, 1, 2]),
        ({"principals": ["User:*", "User:anna"]}, [3, 4]),
        ({"principals": ["User:Ann"]}, []),
        ({"permission": "allow"}, [0, 2, 3, 4]),
        ({"permission": "deny"}, [1]),
        ({"operations": ["read"]}, [0, 1, 2]),
        ({"operations": ["all", "write"]}, [3, 4]),
        ({"operations": ["any"]}, [0, 1, 2, 3, 4]),
        ({"hosts": ["::1"]}, [4]),
        ({"hosts": ["*"]}, [0, 1, 2, 3]),
        ({"resources": PAY}, [0, 1, 2]),
        ({"resources": PAY, "pattern": "literal"}, [0, 1]),
        ({"resources": PAY, "pattern": "prefixed"}, [2]),
        ({"pattern": "prefixed"}, [2]),
        ({"resources": [("topic", "payroll")], "pattern": "prefixed"}, []),
        ({"resources": [("topic", "payroll")], "pattern": "match"}, [2, 3, 4]),
        ({"resources": [("topic", "repay")], "pattern": "match"}, [4]),
        ({"resources": [("group", "pay"), ("topic", "*")]}, [4]),
        ({"resources": [("topic", "")]}, []),
    ],
)
def test_a_revocation_removes_and_restores_exactly_the_selected_acls(arguments, removed):
    steps = acls.Revoke(filter_of(**arguments)).plan(seen(STORED)).steps
    expected = {"rules": [STORED[index]._asdict() for index in removed]}
    assert [(step.arguments, step.undo.arguments) for step in steps] == [
        (expected, expected | {"restores": True})
    ] * bool(removed)


@pytest.mark.parametrize(
    "wanted", [Filter(), Filter(hosts=("*",)), Filter(permission="allow"), Filter(pattern_type="literal")]
)
def test_a_revocation_needs_a_principal_or_a_resource(wanted):
    acls.Revoke(wanted._replace(resources=PAY)).check()
    acls.Revoke(wanted._replace(principals=("User:ann",))).check()
    with pytest.raises(UsageError):
        acls.Revoke(wanted).check()


@pytest.mark.parametrize(
    "arguments",
    [
        ([], [], [], []),
        (["User:a", "User:b*"], [], [], []),
        (["User:a"], ["User:b*"], [], []),
        ([], ["b"], [], []),
        ([":a"], [], [], []),
        (["User:a"], [], ["::1", "db1"], []),
        ([], ["User:b"], [], ["db1"]),
        (["User:a"], [], [], ["::1"]),
        ([], ["User:b"], ["::1"], []),
    ],
)
def test_a_principal_or_host_that_would_have_no_effect_is_refused(arguments):
    with pytest.raises(UsageError):
        principals_of(*arguments)


def test_principals_and_hosts_are_spelt_as_brokers_compare_them():
    assert list(principals_of(["User:*"], [" User:b "], [], [" ::1", "10.0.0.0/8"]).each()) == [
        ("allow", "User:*", "*"),
        ("deny", "User:b", "0:0:0:0:0:0:0:1"),
        ("deny", "User:b", "10.0.0.0/8"),
    ]


@pytest.mark.parametrize(
    ("name", "pattern"), [("ord*", "literal"), ("o*d", None), ("*ord", "prefixed"), ("ord", "match")]
)
def test_a_wildcard_in_any_topic_name_is_refused(name, pattern):
    with pytest.raises(UsageError):
        pattern_meant([("topic", "*"), ("topic", name)], pattern)


@pytest.mark.parametrize(
    "useless",
    [
        STORED[1]._replace(principal="user:ann"),
        STORED[2]._replace(resource_name="*"),
        rule("deny ann read cluster"),
        rule("deny ann alter cluster")._replace(pattern_type="prefixed"),
    ],
)
def test_an_acl_without_effect_can_be_removed_but_not_added(useless):
    with pytest.raises(UsageError):
        preset_of([STORED[0], useless], remove=False).check()
    [step] = preset_of([STORED[0], useless], remove=True).plan(seen([useless])).steps
    assert (step.action, step.undo.arguments["rules"]) == ("acl.revoke", [useless._asdict()])


def test_presets_give_no_more_than_was_asked_for():
    who = PrincipalsAndHosts(("User:ann",))
    granted = producer_rules(who, [" pay "], [], False) + consumer_rules(who, ["pay"], ["till"])
    assert {acl[2:5] for acl in granted} == {("topic", "pay", "literal"), ("group", "till", "literal")}
    assert {acl.pattern_type for acl in consumer_rules(who, ["pay"], ["till"], "prefixed")} == {"prefixed"}


def test_requests_and_suggested_commands_keep_every_part_of_an_acl():
    acl = rule("deny ann read pay* 10.0.0.1")
    assert rule_of(entry_of(acl)) == acl
    for option in "--deny-principal User:ann", "--deny-host 10.0.0.1", "--pattern prefixed", "--operation read":
        assert option in acl_command("revoke", acl)


RANGED = rules("allow ann read pay, deny ann read pay 10.0.0.0/8")


@pytest.mark.parametrize("ranged", [RANGED, rules("allow ann read pay 10.0.0.0/8")])
def test_one_unsupported_range_refuses_the_whole_grant(ranged):
    assert RANGES in acls.Grant(ranged).wants().resources
    with pytest.raises(OperationFailed, match="range of addresses"):
        acls.Grant(ranged).plan(Snapshot(states={RANGES: {"accepted": False, "matched": None}}))


@pytest.mark.parametrize("dry", [False, True])
@pytest.mark.parametrize(("accepted", "restores"), [(False, False), (False, True), (True, False)])
def test_a_saved_grant_checks_ranges_again_but_an_undo_does_not(monkeypatch, accepted, restores, dry):
    calls = fix_results(
        monkeypatch, acls, description_of=PLAIN_KAFKA, range_support=Mock(accepted=accepted), create_acls=[None] * 2
    )
    with nullcontext() if accepted or restores else pytest.raises(OperationFailed):
        acls.grant(offline_session(), acls.granting(RANGED).arguments | {"restores": restores}, dry)
    assert calls.create_acls.called == ((accepted or restores) and not dry)


@pytest.mark.parametrize(
    "operation",
    [
        acls.Grant(rules("deny 123 read pay")),
        acls.RevokeRules(rules("allow 123 read pay")),
        acls.Revoke(Filter(("User:ann", "User:123"))),
    ],
)
def test_an_account_number_is_refused_where_acls_are_listed_by_name(operation):
    operation.plan(seen(STORED))
    operation.plan(seen(rules("allow 123 all pay"), has_account_numbers=True))
    with pytest.raises(UsageError, match="account number"):
        operation.plan(seen(STORED, has_account_numbers=True))


@pytest.mark.parametrize("present", ["allow ann read pa*", "allow ann read *", "allow ann read payroll"])
def test_a_revocation_by_wildcard_is_refused_while_any_acl_would_stay(present):
    with pytest.raises(UsageError, match="would stay"):
        acls.Revoke(Filter(resources=(("group", "x"), ("topic", "pay*")))).plan(
            seen(rules(f"allow bob read x, {present}"))
        )


@pytest.mark.parametrize(
    ("shown", "expected"),
    [
        (None, (None, None)),
        ({}, (set(), False)),
        ({SUPER_USERS: None, ALLOW_WITHOUT_ACL: None}, (None, None)),
        ({SUPER_USERS: "User:CN=a,O=b; User:c;", ALLOW_WITHOUT_ACL: " TRUE"}, ({"User:CN=a,O=b", "User:c"}, True)),
    ],
)
def test_hidden_settings_of_the_authorizer_stay_unknown(monkeypatch, shown, expected):
    fix_results(monkeypatch, access_settings, _broker_settings=shown, _doubt="")
    assert access_settings.read_settings(None, None)[:2] == expected


@pytest.mark.parametrize(
    ("name", "is_doubted"), [("org.apache.kafka.Standard", False), ("org.apache.ranger.Roles", True)]
)
def test_another_authorizer_is_a_doubt(monkeypatch, name, is_doubted):
    monkeypatch.setattr("logctl.client.description.description_of", lambda *_: PLAIN_KAFKA)
    fix_results(monkeypatch, access_settings, _broker_settings={"authorizer.class.name": name})
    assert bool(access_settings.read_settings(None, None).doubt) == is_doubted


@pytest.fixture
def assess(monkeypatch):
    """Return the consequences by kind, and the kinds that the check after the change reports."""

    def assess(kept, added, removed, settings, operator="User:ann", rights=0, files=None, is_denied=None):
        probe = Mock(return_value=is_denied, side_effect=Unsupported("no such request") if is_denied is None else None)
        monkeypatch.setattr(consequences, "is_id_denied", probe)
        calls = fix_results(
            monkeypatch,
            consequences,
            description_of=PLAIN_KAFKA,
            list_rules=rules(kept) + rules(removed),
            read_settings=AuthorizerSettings(**settings),
            unknown_users=(),
            scram_users=(),
            GroupPositions=Mock(members_by_group=lambda _: {}),
            _names=["pay"],
            cluster_operations=rights,
            range_support=Mock(matched=False),
        )
        session = offline_session(client=Mock(is_anonymous=False, principal=operator))
        plan = Plan("", steps=(acls.granting(rules(added)), *acls.revoking(rules(removed)).steps), state_files=files)
        found = {entry.kind: entry for entry in consequences.acl_consequences(plan, session)}
        calls.list_rules.return_value = rules(kept) + rules(added)
        return found, [event.consequence.kind for event in consequences.check_access(plan, session)]

    return assess


@pytest.mark.parametrize(
    ("kept", "added", "removed", "settings", "verb", "locks_out"),
    [
        ("", "", "allow * alter cluster", {}, "lose", True),
        ("", "", "allow ann read pay, allow ann alter cluster", {}, "lose", True),
        ("", "", "allow ann alter pay", {}, "lose", False),
        ("", "", "allow ann alter-configs cluster", {}, "lose", False),
        ("", "", "allow ann read pay, allow ann alter cluster 10.0.0.1", {}, "may lose", True),
        ("allow ann alter cluster 10.0.0.1", "", "allow ann alter cluster", {}, "may lose", True),
        ("allow ann all cluster", "deny * alter cluster", "", {}, "lose", True),
        ("", "allow bob all cluster", "", OPEN, "lose", True),
        ("", "allow bob all cluster", "", HIDDEN_DEFAULT, "may lose", True),
        ("", "allow ann all cluster 10.0.0.0/8", "", OPEN, "lose", True),
        ("", "", "allow ann all cluster", {"super_users": None}, "lose", True),
        ("", "", "allow ann all cluster", {"super_users": {"User:bob"}}, "lose", True),
    ],
)
def test_the_operator_is_warned_of_losing_access(assess, kept, added, removed, settings, verb, locks_out):
    kind = "operator-locked-out" if locks_out and verb == "lose" else "own-access-lost"
    found = assess(kept, added, removed, settings, rights=1 << code_of("operation", "alter"))[0][kind]
    assert found.refuses == (kind == "operator-locked-out")
    assert found.message.startswith(f"you (User:ann) {verb} ")
    assert (found.severity.name, found.fields["locks_out"], bool(found.advice)) == ("WARNING", locks_out, locks_out)


@pytest.mark.parametrize(
    ("added", "removed", "settings", "operator", "rights", "warns"),
    [
        ("allow ann all cluster", "", OPEN, "User:ann", 0, False),
        ("", "allow bob all cluster", {}, "User:ann", 0, False),
        ("", "allow * all cluster", ANN_IS_SUPER, "User:ann", 0, False),
        ("", "allow bob alter cluster", {}, None, 0, True),
        ("", "allow bob alter pay", {}, None, 0, False),
        ("", "allow ann alter cluster", {"super_users": None}, "User:ann", 0xFFFF, False),
        ("", "allow ann alter cluster", {"super_users": None}, "User:ann", -1, True),
        ("allow bob all cluster", "", {"super_users": None, **HIDDEN_DEFAULT}, "User:ann", 0xFFFF, True),
    ],
)
def test_the_warning_is_dropped_only_for_an_operator_known_to_keep_access(
    assess, added, removed, settings, operator, rights, warns
):
    found, _ = assess("", added, removed, settings, operator, rights)
    assert bool(found.keys() & {"own-access-lost", "operator-locked-out"}) == warns


@pytest.mark.parametrize(
    ("kept", "added", "removed", "settings", "kinds"),
    [
        ("allow * read pa*", "", "allow ann read pay", {}, ["access-kept"]),
        ("allow ann read pay*", "", "allow ann read pay", {}, ["access-kept"]),
        ("allow ann write *", "", "allow ann all pay", {}, ["access-kept"]),
        ("allow ann read pay 10.0.0.1", "", "allow ann read pay", {}, ["acls-overlap"]),
        ("", "allow ann read pay", "allow ann all pay", {}, []),
        ("deny * all *", "allow ann read pay", "", {}, ["access-withheld"]),
        ("deny * all *", "", "deny ann read pay", {}, ["access-withheld"]),
        ("deny ann read pay", "allow ann describe pay", "", {}, []),
        ("", "deny ann read pay, allow ann write pay", "", ANN_IS_SUPER, ["super-user"]),
        ("", "allow ann read pay", "", ANN_IS_SUPER, []),
        ("", "", "allow ann read pay", HIDDEN_DEFAULT, ["access-maybe-open"]),
        ("allow bob read pa*", "", "allow ann read pay", OPEN, []),
        ("allow ann create cluster", "", "allow ann create pay", {}, ["access-kept-by-cluster"]),
        ("", "allow ann all cluster, deny ann delete pay", "", {}, ["access-kept-by-cluster"]),
        ("", "allow ann create cluster", "allow ann create pay", {}, []),
    ],
)
def test_a_change_that_misses_its_purpose_warns_before_and_after(assess, kept, added, removed, settings, kinds):
    found, remaining = assess(kept, added, removed, settings)
    assert remaining == kinds
    assert all(found[kind].severity.name == "WARNING" for kind in kinds)


@pytest.mark.parametrize(
    ("kept", "added", "removed", "settings", "refusing"),
    [
        ("allow bob read pa*", "", "allow bob read pay", {}, {"access-kept"}),
        ("allow bob create cluster", "", "allow bob create pay", {}, {"access-kept-by-cluster"}),
        ("deny * all *", "allow bob read pay", "", {}, {"access-withheld"}),
        ("", "deny ann read pay", "", ANN_IS_SUPER, {"super-user"}),
        ("", "allow bob read pay", "", OPEN, {"others-locked-out"}),
        ("", "", "allow bob read pay", OPEN, {"opened-to-everyone", "access-open"}),
        # The brokers hide the setting's value, and the operator's own access does not show it.
        ("", "allow bob read pay", "", HIDDEN_DEFAULT, set()),
        ("", "", "allow bob all pay", HIDDEN_DEFAULT, {"opened-to-everyone"}),
        ("", "", "allow bob all pay", HIDDEN_DEFAULT | {"is_listed": False}, set()),
        # The command names what changes.
        ("", "allow * all pay", "", OPEN, set()),
        ("allow ann all cluster", "deny * all pay", "", OPEN, set()),
        # The other ACL is an exception.
        ("allow bob read pay", "", "allow bob read pa*", {}, set()),
        ("allow bob read pay", "", "allow * read pay", {}, set()),
        ("allow bob read pay", "", "allow bob all pay", {}, set()),
        ("allow bob write pay", "", "allow bob read pay, allow bob describe pay", {}, set()),
        ("deny bob read pay", "allow bob read pa*", "", {}, set()),
        ("deny bob all *", "allow * read pay", "", {}, set()),
        ("deny bob delete pay", "allow bob all pay", "", {}, set()),
    ],
)
def test_only_an_evident_harm_or_a_defeated_aim_refuses(assess, kept, added, removed, settings, refusing):
    found, _ = assess(kept, added, removed, settings)
    assert {kind for kind, entry in found.items() if entry.refuses} == refusing


@pytest.mark.parametrize(("is_denied", "refusing"), [(True, set()), (False, {"others-locked-out"})])
def test_the_access_of_an_operator_who_is_no_super_user_shows_the_hidden_default(assess, is_denied, refusing):
    found, _ = assess("", "allow bob read pay", "", {"allow_without_acl": None}, is_denied=is_denied)
    assert {kind for kind, entry in found.items() if entry.refuses} == refusing


def test_state_files_may_remove_an_acl_that_another_acl_makes_redundant(assess):
    found, remaining = assess("allow bob read pa*", "", "allow bob read pay", {}, files=StateFiles())
    assert (remaining, [kind for kind, entry in found.items() if entry.refuses]) == (["acls-overlap"], [])


@pytest.mark.parametrize(
    ("present", "permission", "kinds"),
    [
        ("allow bob read pa*, deny bob read pay", "any", ["denial-lifted"]),
        ("allow bob read pa*, deny bob read pay", "deny", []),
        ("allow bob read pay, deny bob read pay", "any", []),
    ],
)
def test_a_revocation_is_refused_if_it_widens_access_by_a_denial_that_was_not_named(present, permission, kinds):
    seen = Snapshot(states={acls.EVERY: {"rules": [rule._asdict() for rule in rules(present)]}})
    plan = acls.Revoke(Filter(resources=(("topic", "pay"),), permission=permission)).plan(seen)
    assert [harm.kind for harm in unallowed(plan, ())] == kinds


def test_a_preview_names_other_authorizers_hidden_super_users_and_unknown_topics(assess):
    found, _ = assess("", "allow bob read pya", "allow bob read pay", {"doubt": "roles", "super_users": None})
    assert (found["other-authorizer"].severity.name, found["unknown-resource"].fields["names"]) == ("WARNING", ["pya"])
    assert any(entry.fields.get("setting") == SUPER_USERS for entry in found.values())


@pytest.mark.parametrize(
    ("added", "removed", "warned"), [("allow bob read pay", "", []), ("", "allow bob read pay", ["access-maybe-open"])]
)
def test_state_files_get_at_most_one_warning_about_a_hidden_default(assess, added, removed, warned):
    found, _ = assess("", added, removed, HIDDEN_DEFAULT, files=StateFiles())
    assert [kind for kind, entry in found.items() if entry.severity] == warned


def test_a_missing_team_topic_is_not_taken_for_a_misspelling(assess):
    assert "unknown-resource" not in assess("", "allow bob read _logctl_rules", "", {})[0]


def test_operations_may_be_separated_by_commas():
    assert filter_of(operations=["alter, AlterConfigs", "read"]) == filter_of(
        operations=["alter", "alter-configs", "read"]
    )
    with pytest.raises(UsageError, match="'' is not a valid ACL operation"):
        filter_of(operations=[","])
