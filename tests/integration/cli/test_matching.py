"""Changes select several topics with --matching or --topics-matching, by the same rules."""

import json

import pytest

from logctl import api

BY_ARGUMENT = [
    "topic alter --partitions 3",
    "topic alter --replication-factor 1",
    "topic trim --to-latest",
    "topic delete",
    "compact trigger",
    "reassign move --to 1",
    "reassign cancel",
    "partition elect --preferred",
    "partition transfer-leader --to 1",
    "logdir move --broker 1 --to /data",
    "tier enable",
    "tier disable",
]
SELECTING = [
    *(f"{line} --matching" for line in [*BY_ARGUMENT, "compact restore", "tier repair"]),
    "reassign execute --leaders --topics-matching",
]


@pytest.fixture
def run(logctl, name):
    """Run a line in which @ stands for the test's prefix of names."""

    def run(line, code=0):
        done = logctl(*line.replace("@", name).split())
        assert done.code == code, done.err
        return done._replace(out=done.out.replace(name, "@"), err=done.err.replace(name, "@"))

    return run


@pytest.fixture
def groups(run):
    run("topic create @a1 @a2 @b")
    run("group reset @g --topic @a1 --topic @b --to-earliest -y")
    run("group reset @h --topic @a2 --to-earliest -y")


def changed(done):
    return [change["name"] for change in json.loads(done.out)["changes"]]


def test_a_bare_pattern_is_refused_with_the_same_hint(run):
    for line in BY_ARGUMENT:
        assert "use --matching 'o*'" in run(f"{line} o*", 2).err
    for line in "group reset g --to-latest", "group clone-offsets g h", "config unset segment.ms":
        assert "use --topics-matching 'o*'" in run(f"{line} --topic o*", 2).err


def test_a_pattern_without_a_match_fails_and_a_regular_expression_is_refused(run):
    for line in SELECTING:
        assert "no topic matches @*" in run(f"{line} @* -y", 1).err
        assert "'*cards'" in run(f"{line} .*cards -y", 2).err


def test_internal_topics_are_skipped(run, groups):
    for line in SELECTING:
        assert "__consumer_offsets is an internal topic and is skipped" in run(f"{line} __c* --dry-run --exit-code").out
    assert "internal topic __consumer_offsets" in run("config unset segment.ms --topics-matching __c* --dry-run").err


def test_names_and_patterns_make_one_change_with_one_undo(run):
    run("topic create @a1 @a2 @b @c")
    line = "topic alter @b --matching @a* --matching @x* --config segment.ms=2d"
    assert "no topic matches @x*" in run(f"{line} -y").err
    run(f"{line} --dry-run --exit-code")
    run("audit undo last -y")
    assert changed(run(f"{line} --dry-run -o json")) == ["@b", "@a1", "@a2"]


def test_a_trigger_skips_matching_topics_that_are_not_compacted(run):
    run("topic create @a --config cleanup.policy=compact")
    run("topic create @b")
    assert changed(run("compact trigger --matching @* --dry-run -o json")) == ["@a"]
    assert "skipped: @b" in run("compact trigger --matching @* -y").err
    run("compact trigger @b --matching @* -y", 1)


def test_each_group_is_reset_only_in_its_own_matching_topics(run, groups, name, tmp_path):
    assert run("group reset @g @h --topics-matching @a* --to-latest --export").out.split() == [
        "@g,@a1,0,0",
        "@h,@a2,0,0",
    ]
    run("group reset @h --topics-matching @b* --to-latest -y", 1)
    (tmp_path / "offsets.csv").write_text(f"{name}a2,0,0\n{name}b,0,0\n")
    assert run(f"group reset @g --topics-matching @a* --from-file {tmp_path}/offsets.csv --export").out == "@a2,0,0\n"


def test_only_offsets_in_matching_topics_are_deleted(run, groups):
    assert "--topics-matching '@a*'" in run("group delete-offsets @g --topic @a* -y").err
    run("group delete-offsets @g --topics-matching @a* -y")
    run("group delete-offsets @g --topics-matching @a* -y", 1)
    run("group delete-offsets @g --topics-matching @a* --if-exists -y")
    assert run("group reset @g --all-topics --to-current --export").out == "@b,0,0\n"


def test_playbooks_and_the_api_take_patterns(run, name, bootstrap, tmp_path):
    run("topic create @a @b")
    step = {"change": "topic alter", "with": {"matching": f"{name}*", "partitions": 2}}
    (tmp_path / "grow.yaml").write_text(json.dumps({"name": "grow", "description": "Grow.", "steps": [step]}))
    run(f"playbook run {tmp_path}/grow.yaml -y")
    run("topic alter --matching @* --partitions 2 --dry-run --exit-code")
    with api.connect(bootstrap) as cluster:
        cluster.topic.alter(matching=f"{name}*", partitions=3).apply(yes=True)
    run("topic alter @b --partitions 3 --dry-run --exit-code")
