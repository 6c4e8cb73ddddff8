"""No harm passes by any route with a confirmation alone, and allowing its kind lets exactly that kind pass.

An estimate with two kinds of harm from the table is planted into each plan, so the law does not depend on any check.
"""

import json
from pathlib import Path
from random import Random

import pytest
from support.allowances import NO_LOGINS
from support.change_laws.operator import Crash
from support.change_laws.planted import plant_harm
from support.dashboard import dashboard

from logctl import api
from logctl.admin.changes.consequence_classes import kind_rows

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]

REFUSING = [row.kind for row in kind_rows().values() if row.category.refuses]
CHANGE = "config set --topic @ segment.ms=86400000"
PLAYBOOK = """
name: segments
description: Roll segments daily.
steps:
  - change: config set
    with: {topic: [%s], settings: {segment.ms: "86400000"}}
    allow: %s
"""


@pytest.fixture
def kinds(request):
    return sorted(Random(request.node.name).sample(REFUSING, 2))


@pytest.fixture
def plant(monkeypatch, tmp_path, kinds):
    monkeypatch.chdir(tmp_path)
    return lambda: plant_harm(monkeypatch, kinds)


def playbook(logctl, allowed=()):
    Path("segments.yaml").write_text(PLAYBOOK % (logctl.topic, list(allowed)))
    return "playbook run segments.yaml"


def saved_plan(logctl):
    Path("plan.json").write_text(json.dumps(logctl.plan(CHANGE)))
    return "config set --plan plan.json"


def state_file(logctl):
    topic = {"name": logctl.topic, "partitions": 2, "configs": {"segment.ms": "86400000"}}
    Path("state.yaml").write_text(json.dumps({"owner": logctl.topic, "topics": [topic]}))
    return "state apply state.yaml"


def undo(logctl):
    logctl(f"{CHANGE} -y")
    logctl("config unset --topic @ segment.ms -y")
    return f"audit undo {logctl.plan_id}"


def resume(logctl):
    with pytest.raises(Crash):
        logctl(f"{CHANGE} -y", crash_after=1)
    return f"audit resume {logctl.plan_id}"


def command(logctl):
    return CHANGE


def allowed_in_journal(logctl):
    return max((plan["allowed"] for plan in logctl("audit list -o json").json["plans"]), key=len)


@pytest.mark.parametrize("route", [command, playbook, saved_plan, state_file, undo, resume])
def test_the_shell_needs_each_kind(logctl, plant, kinds, route):
    line = route(logctl)
    plant()
    logctl.environment["LOGCTL_JSON_FAILURES"] = "1"
    first, second = kinds
    logctl(f"{line} --dry-run", code=5)
    for options, missing in [("-y", kinds), ("--confirm @", kinds), (f"-y --allow {first}", [second])]:
        refusal = logctl(f"{line} {options} -o json", code=5)
        assert refusal.json["failure"]["allow"] == missing
        assert logctl.writes == []
    logctl(f"{line} -y --allow {first} --allow {second}")
    assert "segment.ms" in logctl.settings()
    assert allowed_in_journal(logctl) == kinds


@pytest.mark.parametrize("word", ["all", "*", "harm", ""])
def test_no_word_allows_every_kind(logctl, plant, word):
    plant()
    logctl(f"{CHANGE} -y --allow '{word}'", code=2)
    assert logctl.writes == []


def test_a_step_allows_its_own_kinds(logctl, plant, kinds):
    plant()
    logctl(f"{playbook(logctl, kinds[:1])} -y", code=5)
    assert logctl.writes == []
    logctl(f"{playbook(logctl, kinds)} -y")
    assert allowed_in_journal(logctl) == kinds


def test_the_rest_of_an_undo_is_refused_no_more_than_the_undo(logctl):
    logctl(f"quota set --user @ producer_byte_rate=1MiB -y {NO_LOGINS}")
    logctl("quota unset --user @ producer_byte_rate -y")
    with pytest.raises(Crash):
        logctl(f"audit undo {logctl.plan_id} -y", crash_after=1)
    logctl(f"audit resume {logctl.plan_id} -y")
    assert "AlterClientQuotas" in logctl.writes


def test_an_undo_inherits_nothing(logctl, plant, kinds):
    plant()
    logctl(f"{CHANGE} -y --allow {','.join(kinds)}")
    logctl(f"audit undo {logctl.plan_id} -y", code=5)
    assert logctl.writes == []


@pytest.mark.parametrize("route", [command, playbook])
def test_a_terminal_asks_about_each_kind_and_the_default_is_no(logctl, plant, kinds, monkeypatch, route):
    def answer(*answers, code):
        questions, left = [], iter(answers)
        monkeypatch.setattr("logctl.cli.shell.confirm.ask_line", lambda text: questions.append(text) or next(left))
        logctl(line, code)
        return [[kind for kind in kinds if f" {kind}?" in question] for question in questions]

    line = route(logctl)
    plant()
    monkeypatch.setattr("logctl.cli.shell.confirm.can_ask", lambda: True)
    logctl(f"{line} -y", code=5)
    assert answer("y", "", code=5) == [kinds[:1], kinds[1:]]
    assert logctl.writes == []
    assert answer("y", "y", code=0) == [kinds[:1], kinds[1:]]
    assert allowed_in_journal(logctl) == kinds


@pytest.mark.parametrize("is_playbook", [False, True])
def test_python_needs_each_kind(logctl, plant, kinds, is_playbook):
    playbook(logctl)
    plant()
    with api.connect(logctl.bootstrap) as kafka:
        change = {"segment.ms": "86400000"}
        plan = kafka.playbook.run("segments.yaml") if is_playbook else kafka.config.set(change, topic=logctl.topic)
        for allowed in ([], kinds[:1]):
            with pytest.raises(api.Declined) as refusal:
                plan.apply(yes=True, allow=allowed)
            assert refusal.value.document()["allow"] == kinds[len(allowed) :]
        assert "segment.ms" not in logctl.settings()
        plan.apply(yes=True, allow=kinds)
    assert "segment.ms" in logctl.settings()


@pytest.mark.parametrize(("last_key", "is_made"), [("enter", False), ("a", True)])
def test_the_dashboard_asks_about_each_kind(logctl, plant, kinds, last_key, is_made):
    plant()
    with dashboard(logctl.bootstrap, "topics") as dash:
        dash.press("n")
        dash.wait_for("New topic")
        dash.type(f"{logctl.topic}-new")
        dash.press("enter")
        dash.wait_for("go ahead")
        dash.press("y")
        dash.wait_for(f"Allow {kinds[0]}?")
        dash.press("y", "a")
        dash.wait_for(f"Allow {kinds[1]}?")
        dash.press(last_key)
        dash.wait_for("created topic" if is_made else "was not allowed")
    assert (logctl.run(f"topic describe {logctl.topic}-new").code == 0) is is_made
