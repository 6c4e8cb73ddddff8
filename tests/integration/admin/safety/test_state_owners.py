"""An apply of state files takes no resource, records or later change that its command does not name."""

import pytest
from support.change_laws.operator import Crash
from support.fakes.state_site import write

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]


def test_a_second_owner_is_refused_also_if_it_would_change_nothing(logctl, tmp_path):
    first, second = (write(tmp_path / f"{name}.yaml", logctl.topic + name, [logctl.topic]) for name in "ab")
    logctl(f"state apply {first} -y")
    assert "--allow declared-twice" in logctl(f"state apply {second} -y", 5).err
    logctl(f"state apply {second} --allow declared-twice -y")
    logctl(f"state apply {write(first, f'{logctl.topic}a', {logctl.topic: {'segment.ms': '9d'}})} -y")


def test_a_prune_of_some_files_is_refused_also_without_other_steps(logctl, tmp_path):
    for name in "ab":
        logctl(f"state apply {(path := write(tmp_path / f'{name}.yaml', logctl.topic, [logctl.topic + name]))} -y")
    assert "--allow other-home" in logctl(f"state apply {path} --prune -y", 5).err


@pytest.mark.parametrize(("retention", "code"), [("90d", 5), ("1d", 0)])
def test_a_dropped_line_lowers_no_retention_unasked(logctl, tmp_path, retention, code):
    path = write(tmp_path / "a.yaml", logctl.topic, {logctl.topic: {"retention.ms": retention}})
    logctl(f"state apply {path} -y")
    plan = logctl(f"state plan {write(path, logctl.topic, [logctl.topic])} --prune -o json", code).data
    assert logctl.run("state apply --plan - -y", stdin=plan).code == code
    logctl(f"state apply {path} --prune -y", code)
    assert ("retention.ms" in logctl.settings()) == bool(code)


@pytest.mark.parametrize(("is_declared_again", "code"), [(True, 5), (False, 0)])
def test_an_interrupted_prune_is_not_resumed_after_its_topic_was_declared_again(
    new_colleague, tmp_path, is_declared_again, code
):
    job, admin = new_colleague(), new_colleague()
    line = f"state apply {write(path := tmp_path / 'a.yaml', job.topic, [job.topic])} --prune -y"
    job(line)
    write(path, job.topic)
    for writes in range(9):
        with pytest.raises(Crash):
            job(line, crash_after=writes)
        if plan_id := job.plan_id:
            break
    if is_declared_again:
        write(path, job.topic, [job.topic])
        admin(line)
    admin(f"audit resume {plan_id} -y", code)
    assert (job.topic in admin("topic list -o name").out.split()) == is_declared_again


@pytest.mark.parametrize(
    "topics",
    [
        "[{name: a.b}, {name: a_b}]",
        "[{name: a, configs: {retention.ms: soon}}]",
        "[{name: a, configs: {retension.ms: 1}}]",
    ],
)
def test_a_plan_refuses_what_lint_calls_an_error(logctl, tmp_path, topics):
    (path := tmp_path / "a.yaml").write_text(f"{{owner: lint, topics: {topics}}}")
    logctl(f"state lint {path}", 2)
    assert logctl.run(f"state plan {path}").code in (1, 2)
