"""The menu of actions without a cluster: its subject in each view, its keys, and marked rows."""

from __future__ import annotations

import pytest
from support.replayed import replayed

from logctl.admin.contexts.contexts import Context
from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.client.connection.link import Address
from logctl.tui.data.cluster import ShownCluster
from logctl.tui.data.store import ReadingStore
from logctl.tui.menu.entries import ActionMenu
from logctl.tui.menu.menu_screen import MenuScreen
from logctl.tui.view import view_class
from logctl.tui.views import VIEWS


def menu(view, argument="", rows=(), refusal=""):
    return ActionMenu(
        view_class(view)(ReadingStore(), argument), rows[0] if rows else None, rows if rows[1:] else (), refusal
    )


@pytest.mark.parametrize(
    ("view", "argument", "row", "title"),
    [
        ("messages", "orders:1@5", None, "Topic orders"),
        ("readers", "orders", {"name": "billing"}, "Topic orders"),
        ("partitions", "broker=1", {"name": "orders:0", "topic": "orders"}, "Topic orders"),
        ("overview", "", {"name": "node-2", "id": 2, "state": "down", "panel": "broker"}, "Broker 2"),
        ("members", "billing", None, "Group billing"),
        ("configs", "broker 2", None, "Broker 2"),
        ("acls", "", {"name": "x", "principal": "User:ann"}, "User ann"),
        ("acls", "", {"name": "x", "principal": "User:*"}, "ACLs"),
        ("quotas", "", {"name": "x", "entity": [{"type": "user", "name": "ann"}]}, "User ann"),
    ],
)
def test_the_menu_is_about_the_page_or_the_row_and_gives_no_key_twice(view, argument, row, title):
    opened = menu(view, argument, [row] if row else [])
    keys = [entry.key for entry in opened.entries() if entry.key]
    assert (opened.title, len(set(keys))) == (title, len(keys))


def test_a_topic_has_the_same_keys_on_each_of_its_pages():
    def keys(opened):
        return {entry.action.name: entry.key for entry in opened.entries() if entry.items == [{"name": "orders"}]}

    of_list = keys(menu("topics", rows=[{"name": "orders"}]))
    del of_list["topics.create"], of_list["topics.delete"]
    assert all(of_list.values())
    for page in ("messages", "partitions", "readers", "configs", "topic-acls"):
        assert keys(menu(page, "orders")).items() >= of_list.items()


@pytest.mark.parametrize(
    ("view", "argument", "row", "meant", "other"),
    [
        ("acls", "", {"name": "x", "principal": "User:ann"}, "acls.revoke", "Delete the user"),
        ("members", "billing", {"name": "x"}, "members.remove", "Delete the group"),
    ],
)
def test_a_key_that_deletes_means_the_same_in_the_menu_as_in_the_view(view, argument, row, meant, other):
    entries = menu(view, argument, [row]).entries()
    assert [entry.action.name for entry in entries if entry.key == "ctrl+d"] == [meant]
    assert entries[-1].action.title == other


def test_an_action_for_one_row_does_not_apply_to_several():
    opened = menu("topics", rows=[{"name": "a"}, {"name": "b"}])
    applies = {entry.action.name: entry.present.applies for entry in opened.entries()}
    assert (opened.title, applies["topics.delete"], applies["topics.clone"]) == ("2 marked topics", True, False)


@pytest.mark.parametrize("view", ["topics", "overview", "compaction", "tiers", "partitions"])
def test_the_actions_of_a_topic_take_the_topics_of_all_marked_rows(view):
    opened = menu(view, rows=[{"name": name, "topic": name, "panel": "topic"} for name in "ab"])
    [entry] = [entry for entry in opened.entries() if entry.action.name == "topics.retention"]
    assert (entry.items, entry.present.applies) == ([{"name": "a"}, {"name": "b"}], True)


def test_a_key_of_the_menu_means_the_marked_partitions_and_not_their_whole_group():
    keys = {entry.key: entry.action.name for entry in menu("lag", "g", [{"name": "a:0"}, {"name": "a:1"}]).entries()}
    assert (keys["R"], keys["ctrl+d"]) == ("lag.reset", "lag.delete-offsets")


@pytest.mark.parametrize(
    ("view", "names", "refusal", "first"),
    [
        ("topics", "a", "", "topics.messages"),
        ("topics", "ab", "", "topics.move"),
        ("topics", "ab", "read-only", "topics.messages"),
        ("idle", "ab", "", "idle.messages"),
        ("users", "ab", "", "users.grant"),
        ("subjects", "", "", "subjects.new"),
    ],
)
def test_the_menu_opens_on_an_action_that_applies_and_destroys_nothing(view, names, refusal, first):
    opened = menu(view, rows=[{"name": name} for name in names], refusal=refusal)
    assert opened.first_choice(opened.entries()).action.name == first


@pytest.mark.slow
def test_the_cursor_leaves_an_entry_that_stops_applying_only_until_a_key_is_pressed():
    rows = [{"name": "a"}, {"name": "b"}]

    def cursor_with(refusal):
        screen.menu = menu("topics", rows=rows, refusal=refusal)
        dash.app.call_from_thread(screen.refresh_from_store)
        return screen.query_one("ItemTable").current["name"]

    with replayed("topics") as dash:
        for keys, expected in (((), "topics.messages"), (("down", "up"), "topics.move")):
            screen = dash.app.call_from_thread(MenuScreen, menu("topics", rows=rows))
            dash.app.call_from_thread(dash.app.push_screen, screen)
            dash.wait_for("2 marked topics")
            dash.press(*keys)
            assert [cursor_with(refusal) for refusal in ("", "read-only", "")] == ["topics.move", expected, expected]
            dash.press("escape")


def test_no_view_takes_the_key_of_the_menu():
    assert not [action for view in VIEWS for action in view_class(view).actions if "a" in action.key.split("|")]


def test_the_panels_of_the_overview_have_the_menu_and_the_footer_begins_with_its_key():
    with replayed("overview", size=(140, 40)) as dash:
        assert dash.wait_for("keeping up").splitlines()[-1].startswith(" a actions")
        dash.press("tab")  # the recording has no brokers
        for kind in ("Topic", "Group"):
            dash.press("tab", "a")
            dash.wait_for(f"─ {kind} ")
            dash.wait_for("a replayed recording is read-only")
            dash.press("escape")


@pytest.mark.parametrize(
    ("target", "context", "flags"),
    [
        (ClusterTarget(), "current", "-C current"),
        (ClusterTarget(), None, "-b localhost:1"),
        (ClusterTarget(properties=["bootstrap.servers=localhost:1"]), None, "-b localhost:1"),
        (ClusterTarget("other:2", "named"), "named", "-C named -b other:2"),
    ],
)
def test_a_command_names_the_cluster_also_where_the_flags_did_not(target, context, flags):
    settings = ConnectionSettings([Address("localhost", 1)], context=context and Context(context))
    assert ShownCluster(target, settings).command_line("logctl topic delete t") == f"logctl topic delete t {flags}"
