"""`record copy`: selections, groups, origins, previews, rights and a second cluster, on logctl nodes."""

import itertools
import json
import os
import re
import shlex
from contextlib import suppress
from zlib import crc32

import pytest
from kafka.partitioner import murmur2
from support.change_laws.operator import Crash, Operator
from support.clusters.engine_matrix import OUR_SETTINGS
from support.clusters.node import running_node
from support.clusters.registry import avro_record, running_registry
from support.clusters.scram_node import scram_node
from support.command_runner import run_command
from support.dashboard import dashboard
from support.shared.record_copies import Stored, numbered, read, write

from logctl import api
from logctl.admin.copying import consequences, intent, run
from logctl.admin.health.causes.model import set_aside_remedy
from logctl.admin.journal.journal import Journal
from logctl.admin.journal.privacy import published
from logctl.admin.records import key_placement
from logctl.client.connection.client import Client
from logctl.client.deadline import Deadline, now_ms
from logctl.client.producing import transactions
from logctl.client.producing.transaction_requests import VERSION_1
from logctl.common.errors import LogctlError

NUMBERS = itertools.count()
HARMS = "copies-expire,newer-values-replaced,key-order-lost,keys-misplaced,foreign-schema-ids"
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "false",
    "super.users": "User:ANONYMOUS",
}


class Site:
    def __init__(self, address):
        self.address = address

    def __call__(self, line, code=0):
        done = run_command(*shlex.split(line), env={**os.environ, "LOGCTL_BOOTSTRAP_SERVER": self.address})
        assert done.code == code, done.out + done.err
        return done

    def topic(self, records=(), partitions=1, config=""):
        name = f"topic-{next(NUMBERS)}"
        self(f"topic create {name} --partitions {partitions} {config and '--config'} {config}")
        write(self.address, name, records, **{"message.max.bytes": 10 << 20})
        return name

    def read(self, topic):
        return read(self.address, topic)

    def values(self, topic):
        return sorted(int(record.value) for record in self.read(topic))

    def preview(self, words):
        return self(f"record copy {words} --dry-run -o json").json

    def consequences(self, words):
        preview = self.preview(f"{words} --allow {HARMS}")
        return {entry["kind"]: entry["fields"] for entry in preview.get("consequences", ())}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with scram_node(tmp_path_factory.mktemp("node"), AUTHORIZER) as running:
        yield running


@pytest.fixture
def site(node, tmp_path, monkeypatch):
    for kind in ("config", "state", "cache"):
        monkeypatch.setenv(f"XDG_{kind.upper()}_HOME", str(tmp_path / kind))
    monkeypatch.setattr(consequences, "_READ_S", 60)
    monkeypatch.setattr(intent, "LEASE_S", 0.0)
    monkeypatch.setattr(key_placement, "_SAMPLE_S", 60)
    return Site(node.address)


@pytest.fixture
def before_second_commit(monkeypatch):
    """Make copies commit after each chunk, and call a function before the second chunk is announced."""

    def install(function):
        announce, calls = run.CopyWriter.announce, itertools.count(1)

        def announcing(writer):
            if writer._next and next(calls) == 2:
                function()
            announce(writer)

        monkeypatch.setattr(run, "_COMMIT_S", 0)
        monkeypatch.setattr(run.CopyWriter, "announce", announcing)

    return install


def press_ctrl_c():
    raise KeyboardInterrupt


def test_ranges_and_filters_select_what_consume_prints(site):
    source = site.topic(numbered(100, 2), 2)
    for selection in (
        "-p 1 --from 5 --to 20",
        "--from -3",
        "--offsets 0:1-4,1:7-8",
        "--key 'key-[12]' --invert",
        "--search 7 -p 1 -n 4",
    ):
        site(f"record copy {source} {(target := site.topic(partitions=2))} {selection} -y")
        assert site.values(target) == sorted(map(int, site(f"record consume {source} {selection}").out.split()))


@pytest.mark.parametrize("factor", [1, 500])
def test_other_partitions_keep_the_order_of_each_key(site, factor):
    records = [record._replace(value=record.value * factor) for record in numbered(200, 2)]
    source, target = site.topic(records, 2), site.topic(partitions=5)
    site(f"record copy {source} {target} -y --rate 5000")
    expected = [record._replace(partition=(murmur2(record.key) & 0x7FFFFFFF) % 5) for record in site.read(source)]
    assert sorted(site.read(target), key=lambda record: record.key) == sorted(expected, key=lambda record: record.key)


@pytest.mark.parametrize("flag", ["", "--allow-repeats"])
def test_a_group_copies_only_new_records(site, flag):
    source, target = site.topic(numbered(10, 2), 2), site.topic(partitions=2)
    line = f"record copy {source} {target} --group {source} --from end -y {flag}"
    for first in (10, 20):
        site(line)
        write(site.address, source, numbered(10, 2, first))
    site(line)
    site(line)
    assert site.values(target) == list(range(10, 30))


def test_a_second_run_with_the_same_group_fences_the_first(site, before_second_commit):
    source, target = site.topic(numbered(30, 3), 3), site.topic(partitions=3)
    before_second_commit(lambda: site(f"record copy {source} {target} --group {source} --to end -y"))
    with api.connect(site.address) as kafka, pytest.raises(LogctlError, match="fenced"):
        kafka.record.copy(source, target, group=source).apply(yes=True)
    assert site.values(target) == list(range(30))


def test_an_interrupted_copy_continues_at_another_rate_and_reports_deleted_records(site, before_second_commit):
    source, target = site.topic(numbered(30)), site.topic()
    before_second_commit(press_ctrl_c)
    site(f"record copy {source} {target} --rate 40 -y", 130)
    site("audit undo last -y", 1)
    assert "logctl-copy-" not in site("group lag --summary").out
    site(f"topic trim {source} --before-offset 15 -y")
    [remains] = site(f"record copy {source} {target} -y -o json", 4).json["remaining"]
    assert remains["fields"]["offsets"] == 5
    assert site.values(target) == [*range(10), *range(15, 30)]
    assert "interrupted" not in site("audit list").out


def test_a_copy_begins_anew_for_a_target_that_was_deleted(site, before_second_commit):
    source = site.topic(numbered(30, 3), 3)
    before_second_commit(press_ctrl_c)
    site(line := f"record copy {source} {source}-new --create -y", 130)
    site(f"topic delete {source}-new -y")
    site(line)
    assert site.values(f"{source}-new") == list(range(30))


@pytest.mark.parametrize("partitions", [1, 2])
def test_a_large_record_stops_the_copy_until_the_target_allows_it(site, partitions):
    records = [*numbered(5), Stored(0, b"large", os.urandom(3 << 20)), *numbered(5, first=5)]
    source, target = site.topic(records, config="max.message.bytes=4MiB"), site.topic(partitions=partitions)
    line = f"record copy {source} {target} -y"
    assert "offset 5" in site(line, 1).err
    site("audit undo last -y", 1)
    site(f"config set --topic {target} max.message.bytes=4MiB -y")
    site(line)
    copies = read(site.address, target, "read_uncommitted")
    assert sorted(record.value for record in copies) == sorted(record.value for record in records)


def test_refusals_in_several_partitions_with_the_older_transaction_protocol(site, monkeypatch):
    monkeypatch.setattr(transactions, "protocol_of", lambda *_: VERSION_1)
    monkeypatch.setattr(run, "_COMMIT_S", 0)
    records = [record._replace(timestamp=int(row in (90, 121, 150))) for row, record in enumerate(numbered(200, 3))]
    source, target = site.topic(records, 3), site.topic((), 2, "message.timestamp.before.max.ms=1d")
    site(line := f"record copy {source} {target} --rate 400 --allow copies-expire,records-refused -y", 1)
    site(f"{line} --timestamps now")
    assert site.values(target) == list(range(200))


def interrupted_spread(site, monkeypatch, partitions, home):
    """Interrupt a copy to other partitions when only some of them have its one round. Return both topics."""
    records = [Stored(number % 2, b"%d" % number, b"%d" % number) for number in range(2 * partitions + 20)]
    source, target = site.topic(records, 2), site.topic(partitions=partitions)
    with monkeypatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(home))
        patch.setattr(run.CopyWriter, "_REQUEST_BYTES", 1)
        patch.setattr(run.CopyWriter, "_on_appended", lambda *_: press_ctrl_c())
        patch.setattr(intent, "_PAGE_CHARACTERS", 100)
        site(f"record copy {source} {target} -y", 130)
    assert 0 < len(site.read(target)) < len(records)
    return source, target


@pytest.mark.smoke
@pytest.mark.parametrize("machine", ["state", "other"])
def test_any_machine_finishes_the_round_of_an_interrupted_copy(site, monkeypatch, tmp_path, machine):
    source, target = interrupted_spread(site, monkeypatch, 12, tmp_path / machine)
    groups = site("group list logctl-copy-run-intent-*").out
    for _ in range(2):
        site(f"record copy {source} {target} -y")
        assert site.values(target) == site.values(source)
    assert len(site("group list logctl-copy-run-intent-*").out) < len(groups)


@pytest.mark.smoke
def test_a_batch_that_arrives_after_the_next_run_has_searched_is_not_sent_again(site, monkeypatch):
    source, target, submit, held = site.topic(numbered(20)), site.topic(partitions=2), Client.submit, []

    def delay(client, address, request, *more):
        if type(request).__name__ == "ProduceRequest" and len(held) < 2:
            held.append(request)
            if len(held) == 1:
                press_ctrl_c()
            held[0].topic_data[0].partition_data.pop()
            client.wait([submit(client, address, held[0])], Deadline(60))
        return submit(client, address, request, *more)

    monkeypatch.setattr(Client, "submit", delay)
    site(line := f"record copy {source} {target} -y", 130)
    assert "duplicates" not in site(line).err
    assert (len(held), site.values(target)) == (2, list(range(20)))


def test_another_copy_waits_until_an_interrupted_round_is_finished_or_forgotten(site, monkeypatch, tmp_path):
    source, target = interrupted_spread(site, monkeypatch, 12, tmp_path / "other")
    line, count = f"record copy {source} {target} --grep 1 --allow records-repeated -y", len(site.read(target))
    refusal = site(line, 5).err
    assert len(site.read(target)) == count
    site(re.search(r"`logctl (group delete [^`]+)`", refusal)[1] + " -y")
    site(line)
    assert len(site.read(target)) > count


def letter(value, prefix, topic, partition=b"1", earlier=()):
    return Stored(0, None, value, [*earlier, (f"{prefix}topic", topic.encode()), (f"{prefix}partition", partition)])


def test_dead_letters_go_only_to_usable_origins(site):
    first, second, source = site.topic(partitions=2), site.topic(partitions=2), site.topic()
    usable = [
        letter(b"0", "kafka_dlt-original-", first, (1).to_bytes(4)),
        letter(b"1", "kafka_original-", first, (1).to_bytes(4)),
        letter(b"2", "__connect.errors.", first, earlier=[("kafka_dlt-original-topic", second.encode())]),
        letter(b"3", "__streams.errors.", second, b"99"),
        letter(b"4", "__dlq.errors.", second),
    ]
    others = [letter(b"9", "__connect.errors.", name) for name in ("__consumer_offsets", "missing", "\x1b[2J", source)]
    write(site.address, source, [*others, *usable, Stored(0, None, b"9"), letter(None, "__dlq.errors.", first)])
    assert f"to topic {first}: 3 records" in site.preview(f"{source} --to-origin")["summary"]
    [remains] = site(f"record copy {source} --to-origin --keep-bookkeeping -y -o json", 4).json["remaining"]
    assert remains["fields"]["records"] == 6
    copies = site.read(first) + site.read(second)
    assert [record[1:4] for record in copies] == [record[1:4] for record in usable]
    assert [record.partition for record in copies] == [1, 1, 1, 0, 1]
    assert "missing" not in site("topic list").out


def test_the_remedy_sets_a_record_aside_and_the_record_goes_back(site, tmp_path):
    source = site.topic([Stored(1, b"k", b"%d" % number, [("trace", b"\xff")]) for number in range(3)], 2)
    site(set_aside_remedy(source, 1, 1)["command"].removeprefix("logctl "))
    (tmp_path / "rules.yaml").write_text(f"protected:\n- {{topics: [{source}], message: Ask first.}}")
    site(f"context add ruled -b {site.address} --rules {tmp_path}/rules.yaml")
    site(line := f"record copy {source}-dlt --to-origin -y", 5)
    site(f"{line} --override-rules repaired")
    [returned] = site.read(source)[3:]
    assert (returned[:3], returned.headers[0]) == ((1, b"k", b"1"), ("trace", b"\xff"))


def test_the_preview_names_readers_replaced_values_and_expiring_copies(site):
    source = site.topic([Stored(0, key, b"old", None, now_ms() - 7_200_000) for key in (b"a", b"b")])
    short = site.topic(config="retention.ms=1h")
    compacted = site.topic([Stored(0, b"a", b"new"), Stored(0, b"b", b"old")], config="cleanup.policy=compact")
    site(f"record consume {compacted} --group reader")
    assert "--allow copies-expire" in site(f"record copy {source} {short} -y", 5).err
    assert "copies-expire" not in site.consequences(f"{source} {short} --timestamps now")
    found = site.consequences(f"{source} {compacted}")
    assert (found["newer-values-replaced"]["keys"], found["copies-read"]["groups"]) == (1, ["reader"])
    assert site.preview(f"{source} {compacted} --allow newer-values-replaced")["steps"][0]["risk"] == "destructive"
    site(f"record copy {source} {short} --timestamps now -y")
    assert site.read(short)[0].timestamp >= site.read(compacted)[0].timestamp
    site(f"record copy {source} __consumer_offsets -y", 5)
    site(f"record copy {source} {source} -y", 2)


def test_a_user_with_few_rights_is_told_which_guarantee_remains(site, node, monkeypatch):
    source, target = site.topic(numbered(5)), site.topic()
    monkeypatch.setenv("PASSWORD", "a-long-password")
    site("user create ann --password env:PASSWORD --mechanism SCRAM-SHA-512")
    login = "security.protocol=SASL_PLAINTEXT sasl.mechanism=SCRAM-SHA-512 sasl.username=ann sasl.password=env:PASSWORD"
    words = f"{source} {target} -b {node.login_address} -X {login.replace(' ', ' -X ')}"
    grant = "acl grant -y --principal User:ann --operation"
    site(f"{grant} read --topic {source} --topic {target}")
    assert f"Write on topic {target}" in site(f"record copy {words} -y", 8).err
    site(f"{grant} write --topic {target}")
    assert "Read on group mine" in site(f"record copy {words} --group mine -y", 8).err
    unchecked, warning = site.preview(words)["warnings"]
    assert all(part in warning for part in ("may repeat", "transactional ids", "groups"))
    assert "DescribeConfigs" in unchecked
    site(f"record copy {words} --to 2 -y")
    site(f"{grant} write --transactional-id logctl-copy- --pattern prefixed")
    site(f"{grant} read --group logctl-copy- --pattern prefixed")
    assert "--allow target-unchecked" in site(f"record copy {words} --from 2 -y", 5).err
    [unchecked] = site.preview(f"{words} --from 2 --allow target-unchecked")["warnings"]
    assert "DescribeConfigs" in unchecked
    site(f"record copy {words} --from 2 --allow target-unchecked -y")
    assert site.values(target) == list(range(5))


def test_a_copy_to_another_cluster_loses_nothing_and_warns_of_schema_ids(site, tmp_path, before_second_commit):
    source, framed = site.topic(numbered(30, 3), 3), site.topic([Stored(0, None, b"\0\0\0\0\1\2")])
    with running_node(tmp_path, OUR_SETTINGS) as second, running_registry() as theirs, running_registry() as ours:
        other = Site(second.address)
        site(f"context add prod -b {site.address} --guard read-only -X schema.registry.url={theirs.url}")
        line = f"record copy {source} {source} --from-context prod --create -y"
        other(f"{line} --group mine", 5)
        before_second_commit(press_ctrl_c)
        assert "may repeat" in other(line, 130).err
        other(line)
        assert set(other.values(source)) == set(range(30))
        words = f"{framed} {framed} --from-context prod --create"
        theirs.register("orders-value", avro_record("id"))
        assert "schema-ids-uncompared" in other.consequences(words)
        words += f" -X schema.registry.url={ours.url}"
        assert "--allow foreign-schema-ids" in other(f"record copy {words} -y", 5).err
        ours.register("orders-value", avro_record("id"))
        assert "foreign-schema-ids" not in other.consequences(words)


def test_a_playbook_copies_and_the_shared_entry_has_the_action_and_no_filter(site, tmp_path):
    source = site.topic(numbered(10))
    copy = {"source": source, "target": f"{source}-new", "key": "key-3", "partitions": [0]}
    steps = [{"change": "topic create", "with": {"topics": [f"{source}-new"]}}, {"change": "record copy", "with": copy}]
    (tmp_path / "replay.yaml").write_text(json.dumps({"name": "replay", "description": "Replay.", "steps": steps}))
    site(f"playbook run {tmp_path}/replay.yaml -y")
    assert site.values(f"{source}-new") == [3]
    entry = published({**[entry for entry in Journal().entries() if entry["event"] == "planned"][-1], "serial": ""})
    assert entry["plan"]["steps"][0]["action"] == "copy.records"
    assert "key-3" not in json.dumps(entry)


def test_a_saved_plan_copies_up_to_its_ends_and_only_once(site, tmp_path):
    source, target = site.topic(numbered(5)), site.topic()
    (tmp_path / "plan.json").write_text(json.dumps(site.preview(f"{source} {target}")))
    write(site.address, source, numbered(5))
    for _ in range(2):
        site(f"record copy --plan {tmp_path}/plan.json -y")
    assert site.values(target) == list(range(5))


def test_a_dry_run_writes_nothing_and_a_crash_before_any_write_ends_as_planned(site, tmp_path):
    operator, source = Operator(tmp_path, site.address), site.topic(numbered(10, 2), 2)
    assert operator.run(f"record copy {source} {source}-new --create --dry-run").code == 0
    assert not operator.writes
    for writes in itertools.count(1):
        with suppress(Crash):
            assert operator.run(f"record copy {source} {source}-{writes} --create", writes).code == 0
            break
        resumed = operator.run(f"audit resume {operator.plan_id} -y")
        assert resumed.code == 0, resumed.err
        assert site.values(f"{source}-{writes}") == list(range(10))
    assert {"Produce", "EndTxn", "DeleteGroups"} <= {*operator.writes}


def test_the_dashboard_has_a_form_for_the_copy(site):
    source, target = site.topic(numbered(5)), site.topic()
    with dashboard(site.address, "topics") as dash:
        dash.wait_for("topic-")
        [action] = [action for action in dash.app.view.actions if action.name == "topics.copy-records"]
        dash.app.call_later(action.run, dash.app, [{"name": source}])
        dash.wait_for("Create")
        dash.burst(*target)
        dash.wait_for(f"logctl record copy {source} {target}")
        dash.press("enter")
        dash.wait_for("go ahead")
        dash.press("y")
        dash.wait_for("copied 5 records")
    assert site.values(target) == list(range(5))


def test_a_failed_copy_continues_on_a_cluster_with_a_shared_journal(site, tmp_path):
    with running_node(tmp_path, OUR_SETTINGS) as node:
        shared = Site(node.address)
        source = shared.topic([*numbered(3), Stored(0, None, b"3".zfill(900))])
        target = shared.topic(config="max.message.bytes=500")
        shared("audit share -y")
        for _ in range(2):
            shared(f"record copy {source} {target} -y", 1)
        assert shared.values(target) == [0, 1, 2]


def run_hint(done, code=0):
    """Run the first command of the hint, with no cluster in the environment."""
    said = re.sub(r".*also moves past.*", "", done.err)  # a group's warning has a command of its own
    words = shlex.split(re.search(r"`logctl (record copy .*?)`", said)[1])
    assert "-b" in words
    followed = run_command(*words, "-y", env=dict(os.environ))
    assert followed.code == code, followed.err
    return followed


@pytest.mark.parametrize("flags", ["", "--allow-repeats", "--group skipping --allow records-passed"])
def test_the_hints_of_refusals_work_as_printed_and_repeat_no_record(site, flags):
    records = [Stored(row % 2, None, (b"%d" % row).zfill(900 * (row in (4, 9)))) for row in range(10)]
    source, target = site.topic([*records, Stored(1, None, b"10")], 2), site.topic((), 2, "max.message.bytes=500")
    line = f"record copy {source} {target} --from 1 --grep 7 --invert {flags} -b {site.address} -y"
    refusal = site(line, 1)
    site(f"{line} --skip-record 0:3", 2)
    finished = run_hint(run_hint(refusal, 1))
    site(f"config set --topic {target} max.message.bytes=1MiB -y --allow batches-refused")
    assert site.values(target) == [2, 3, 5, 6, 8, 10]
    run_hint(finished)
    assert len({*site.values(target)}) == len(site.values(target)) == 7
    site(line)
    assert site.values(target) == [2, 3, 4, 5, 6, 8, *[9] * ("group" not in flags), 10]


def placed(key_hash, partitions, prefix=b"k"):
    keys = [b"%s%d" % (prefix, number) for number in range(30)]
    return [Stored(key_hash(key) % partitions, key, b"0") for key in keys]


def test_the_preview_warns_of_keys_that_meet_from_several_partitions(site, monkeypatch):
    grown, even = site.topic(placed(crc32, 2) + placed(crc32, 3), 3), site.topic(placed(crc32, 3), 3)
    target = site.topic(partitions=6)
    moved = sum(old != new for old, new in zip(placed(crc32, 2), placed(crc32, 3), strict=True))
    assert site.consequences(f"{grown} {target}")["key-order-lost"]["keys"] == moved
    assert "key-order-lost" not in site.consequences(f"{grown} {even}") | site.consequences(f"{even} {target}")
    monkeypatch.setattr(consequences, "_SAMPLED_RECORDS", 15)
    kinds = {"key-order-lost", "key-order-doubtful"}
    assert kinds & site.consequences(f"{grown} {target} -p 0 -p 1").keys()
    assert not kinds & site.consequences(f"{even} {target}").keys()


def test_equal_partition_counts_follow_the_targets_partitioner_or_get_a_warning(site):
    source, alike = site.topic(placed(crc32, 3), 3), site.topic(placed(crc32, 3), 3)
    java = site.topic(placed(lambda key: murmur2(key) & 0x7FFFFFFF, 3, b"other"), 3)
    assert "keys-maybe-misplaced" in site.consequences(f"{source} {site.topic(placed(len, 3), 3)}")
    assert "keys-misplaced" in site.consequences(f"{source} {java} --partitioner crc32")
    for words in (alike, java, f"{java} --partitioner murmur2"):
        assert not {"keys-misplaced", "keys-maybe-misplaced"} & site.consequences(f"{source} {words}").keys()


def test_a_created_target_keeps_records_as_the_source_does_unless_they_are_set_aside(site):
    source = site.topic(
        [Stored(0, b"k", b"0", None, 1000)], config="cleanup.policy=compact --config retention.ms=12345"
    )
    assert "copies-expire" not in site.consequences(f"{source} {source}-new --create")
    run_hint(site(f"record copy {source} {source}-new -b {site.address}", 1))
    site(f"record copy {source} {source}-dlt --create --origin-headers")
    plain, aside = (site(f"topic describe {source}-{end} -o json").out for end in ("new", "dlt"))
    assert all(value in plain and value not in aside for value in ('"compact"', '"12345"'))


def test_a_resumed_copy_previews_and_counts_what_is_left(site, before_second_commit):
    source = site.topic(numbered(30))
    words = f"{source} {source}-new --create --group {source}"
    site(f"group reset {source} --topic {source} --to-offset 0 -y")
    before_second_commit(press_ctrl_c)
    site(f"record copy {words} --rate 40 -y", 130)
    for line in (f"record copy {words}", "audit resume last"):
        shown = site(f"{line} --dry-run").out
        assert all(part in shown for part in ("up to 20 more records", "0:10-30", "no group reads")), shown
    assert "wait for the next run" in site(f"record copy {words} -y").err


def test_the_result_has_the_count_and_a_repeated_copy_sends_nothing(site):
    source, target = site.topic(numbered(5)), site.topic()
    with api.connect(site.address) as kafka:
        [result] = kafka.record.copy(source, target).apply(yes=True).document["changes"]
    assert result["now"]["records"] == 5
    site(f"record copy {source} {target} -y")
    assert site.values(target) == list(range(5))
    site(f"record copy {source} {target} --from 4 --to 3 -y", 2)


def test_a_group_moves_past_dead_letters_that_all_lack_an_origin_only_on_request(site):
    source = site.topic(numbered(1))
    for options, code in (("", 5), ("--allow dead-letters-passed", 4), ("", 0)):
        site(f"record copy {source} --to-origin --group {source} {options} -y", code)


def test_the_topics_of_the_team_and_of_services_are_no_targets(site):
    source = site.topic(numbered(1))
    site("topic create _schemas --partitions 1 --config cleanup.policy=compact")
    for target in ("_logctl_rules", "_schemas"):
        site(f"record copy {source} {target} --create --dry-run", 5)
