"""Settings: what a config file may contain, and how mistakes are reported."""

from __future__ import annotations

from pathlib import Path

import pytest

from logctl.common.errors import UsageError
from logctl.engine.config.catalogue import broker_settings, parse
from logctl.engine.config.config_file import ConfigFileEntry, read_config
from logctl.engine.config.settings import Settings


def settings(**given: str) -> Settings:
    return Settings.of(ConfigFileEntry(name.replace("_", "."), text, "node.yaml:1") for name, text in given.items())


def complaint(name: str, text: str) -> UsageError:
    with pytest.raises(UsageError) as found:
        Settings.of([ConfigFileEntry(name, text, "node.yaml:7")])
    return found.value


def test_every_default_of_the_catalogue_is_a_value_of_its_setting() -> None:
    for setting in broker_settings().values():
        parse(setting, setting.default)


def test_a_value_has_the_type_of_its_setting() -> None:
    given = settings(num_partitions="6", log_retention_ms="-1", auto_create_topics_enable="FALSE", log_dirs="/a, /b")
    assert given.integer("num.partitions") == 6
    assert given.integer("log.retention.ms") == -1
    assert given.flag("auto.create.topics.enable") is False
    assert given.log_dirs == ["/a", "/b"]
    assert given.integer("log.segment.bytes") == 1 << 30


@pytest.mark.parametrize(
    ("name", "text", "says"),
    [
        ("num.partitions", "six", "num.partitions cannot be 'six': the value is not a whole number of 32 bits"),
        ("num.partitions", "0", "num.partitions cannot be '0': the value must be at least 1"),
        (
            "num.partitions",
            "9999999999",
            "num.partitions cannot be '9999999999': the value is not a whole number of 32 bits",
        ),
        (
            "auto.create.topics.enable",
            "yes",
            "auto.create.topics.enable cannot be 'yes': the value must be true or false",
        ),
        (
            "log.retention.ms",
            "0",
            "log.retention.ms cannot be '0': a retention time of 0 would delete every record at once",
        ),
        (
            "log.retention.minutes",
            "0",
            "log.retention.minutes cannot be '0': a retention time of 0 would delete every record",
        ),
        (
            "log.retention.hours",
            "0",
            "log.retention.hours cannot be '0': a retention time of 0 would delete every record",
        ),
        (
            "log.cleanup.policy",
            "delete,burn",
            "log.cleanup.policy cannot be 'delete,burn': each entry must be one of compact",
        ),
        ("log.cleaner.min.cleanable.ratio", "1.5", "log.cleaner.min.cleanable.ratio cannot be '1.5': the value must"),
        ("listeners", "localhost:9092", "the listener 'localhost:9092' is not NAME://host:port"),
        ("listeners", "SSL://localhost:9092", "listener SSL uses TLS but has no certificate"),
        ("process.roles", "controller", "a node without the broker role may have only the listeners in"),
        ("process.roles", "broker", "this node is not a controller, and no address of the controller quorum is set"),
        ("controller.quorum.voters", "2@b:9093,3@c:9093", "this node (-1) is not among the voters"),
        ("controller.quorum.voters", "1:a:9093", "the quorum voter '1:a:9093' is not ID@HOST:PORT"),
        ("controller.quorum.voters", "1@a:99999", "the port of '1@a:99999' is above 65535"),
        ("controller.quorum.bootstrap.servers", "a:65536", "the port of 'a:65536' is above 65535"),
        ("listeners", "PLAINTEXT://a:99999", "the port of 'PLAINTEXT://a:99999' is above 65535"),
    ],
)
def test_a_bad_value_is_refused_with_its_place_and_its_reason(name: str, text: str, says: str) -> None:
    assert complaint(name, text).message.startswith(f"node.yaml:7: {says}")


def test_an_unknown_setting_is_refused_with_the_nearest_known_one() -> None:
    error = complaint("num.partition", "6")
    assert error.message == "node.yaml:7: there is no setting 'num.partition'"
    assert error.hint == "did you mean the setting num.partitions?"


def test_the_suggestion_for_a_setting_of_a_listener_keeps_the_prefix() -> None:
    error = complaint("listener.name.plaintext.ssl.clent.auth", "required")
    assert error.hint == "did you mean the setting listener.name.plaintext.ssl.client.auth?"


def test_a_file_for_other_versions_works_and_unused_settings_are_reported() -> None:
    given = Settings.of(
        [
            ConfigFileEntry("zookeeper.connect", "zoo:2181", "server.properties:1", from_file=True),
            ConfigFileEntry("num.partition", "6", "server.properties:2", from_file=True),
            ConfigFileEntry("super.users", "User:admin", "server.properties:3", from_file=True),
        ]
    )
    assert given.remarks == [
        "server.properties:1: there is no setting 'zookeeper.connect'; the setting is ignored "
        "(use the broker setting names of Apache Kafka 4.4)",
        "server.properties:2: there is no setting 'num.partition'; the setting is ignored "
        "(did you mean the setting num.partitions?)",
        "server.properties:3: super.users has no effect, because this node has no authorizer",
    ]
    assert given.integer("num.partitions") == 1


def test_a_topic_setting_is_refused_with_the_broker_setting_behind_it() -> None:
    hint = "retention.ms is a topic setting; the broker setting for all topics is log.retention.ms"
    assert complaint("retention.ms", "1000").hint == hint


def test_a_setting_without_effect_is_accepted_and_reported() -> None:
    given = Settings.of([ConfigFileEntry("num.io.threads", "16", "node.yaml:3")])
    assert given.remarks == ["node.yaml:3: num.io.threads is accepted, but this node does not act on it"]


def test_settings_of_plug_ins_are_left_to_them() -> None:
    assert Settings.of([ConfigFileEntry("rsm.config.bucket", "logs", "node.yaml:3")]).remarks == []


def test_a_later_entry_wins() -> None:
    given = Settings.of(
        [ConfigFileEntry("num.partitions", "2", "file:1"), ConfigFileEntry("num.partitions", "3", "-c num.partitions")]
    )
    assert given.integer("num.partitions") == 3


def test_flush_os_is_short_for_the_flush_policy() -> None:
    assert Settings.of([]).flush_on_acks
    assert not Settings.of([ConfigFileEntry("flush", "os", "-c flush")]).flush_on_acks


def test_listeners_of_controllers_are_not_for_clients() -> None:
    given = Settings.of(
        [
            ConfigFileEntry("listeners", "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093", "f:1"),
            ConfigFileEntry("controller.listener.names", "CONTROLLER", "f:2"),
            ConfigFileEntry("advertised.listeners", "PLAINTEXT://logs.example:19092", "f:3"),
        ]
    )
    assert [listener.address for listener in given.listeners] == ["127.0.0.1:9092"]
    assert [listener.address for listener in given.advertised] == ["logs.example:19092"]
    assert [listener.address for listener in given.controller_listeners] == ["127.0.0.1:9093"]


def test_a_listener_reachable_from_outside_is_reported() -> None:
    given = settings(listeners="PLAINTEXT://0.0.0.0:9092", advertised_listeners="PLAINTEXT://logs.example:9092")
    [said] = given.remarks
    assert said.startswith("listener PLAINTEXT at 0.0.0.0:9092 is open to other machines without a login")
    assert "to require a login, set listeners=SASL_SSL://0.0.0.0:9092" in said


@pytest.mark.parametrize(
    ("name", "text", "expected"),
    [
        ("advertised.listeners", "PLAINTEXT://a..b:9092", "advertised.listeners has the malformed host name 'a..b'"),
        ("max.connections.per.ip.overrides", "[::1]:5, .a:7", "overrides has the malformed host name '.a'"),
        ("group.min.session.timeout.ms", "1800001", "(1800001) is above group.max.session.timeout.ms (1800000)"),
        ("group.max.session.timeout.ms", "5999", "(6000) is above group.max.session.timeout.ms (5999)"),
    ],
)
def test_an_accepted_value_that_cannot_work_is_reported(name: str, text: str, expected: str) -> None:
    [remark] = Settings.of([ConfigFileEntry(name, text, "node.yaml:7")]).remarks
    assert remark.startswith("node.yaml:7: ")
    assert expected in remark


@pytest.mark.parametrize("host", ["", "logs.example.", "bücher.example", "[::1]"])
def test_a_well_formed_advertised_host_is_not_reported(host: str) -> None:
    assert settings(advertised_listeners=f"PLAINTEXT://{host}:9092", group_max_session_timeout_ms="6000").remarks == []


@pytest.mark.parametrize("host", ["0.0.0.0", "[::]"])
def test_a_wildcard_address_cannot_be_advertised(host: str) -> None:
    error = complaint("listeners", f"PLAINTEXT://{host}:9092")
    assert error.message.startswith(f"node.yaml:7: listener PLAINTEXT cannot advertise {host}:9092")
    assert "advertised.listeners=PLAINTEXT://HOST:9092" in error.hint
    assert settings(listeners="PLAINTEXT://:9092").advertised[0].host == "", "the machine's name is advertised"


def test_a_controller_that_listens_everywhere_is_reached_where_the_voters_say() -> None:
    everywhere = {"listeners": "PLAINTEXT://127.0.0.1:9092,CONTROLLER://0.0.0.0:9093", "node_id": "1"}
    given = settings(controller_listener_names="CONTROLLER", controller_quorum_voters="1@kafka:9093", **everywhere)
    assert [one.address for one in given.advertised_controllers] == ["kafka:9093"]
    given = settings(controller_listener_names="CONTROLLER", **everywhere)
    assert [one.host for one in given.advertised_controllers] == [""], "the machine's name is advertised"


def test_the_letter_case_of_a_listener_does_not_matter() -> None:
    given = settings(
        listeners="outside://127.0.0.1:9092,Ctl://127.0.0.1:9093",
        listener_security_protocol_map="Outside:plaintext",
        controller_listener_names="CTL",
    )
    assert [one.name for one in (*given.listeners, *given.controller_listeners)] == ["OUTSIDE", "CTL"]


# -- files -----------------------------------------------------------------------------------------------------------


def test_a_properties_file_is_read_as_java_reads_it(tmp_path: Path) -> None:
    path = tmp_path / "server.properties"
    path.write_text(
        "# a comment\n! another\n\nnode.id=1\n  log.dirs : /data/a,\\\n      /data/b\n"
        "broker.rack r\\u00e4ck\\ttwo\nauthorizer.class.name=\n",
        encoding="utf-8",
    )
    assert read_config(str(path)) == [
        ConfigFileEntry("node.id", "1", f"{path}:4", True),
        ConfigFileEntry("log.dirs", "/data/a,/data/b", f"{path}:5", True),
        ConfigFileEntry("broker.rack", "räck\ttwo", f"{path}:7", True),
        ConfigFileEntry("authorizer.class.name", "", f"{path}:8", True),
    ]


def test_a_yaml_file_may_nest_and_list(tmp_path: Path) -> None:
    path = tmp_path / "node.yaml"
    path.write_text("node.id: 1\nlog:\n  dirs: [/data/a, /data/b]\n  retention: {hours: 24}\nbroker.rack: on\n")
    assert read_config(str(path)) == [
        ConfigFileEntry("node.id", "1", f"{path}:1", True),
        ConfigFileEntry("log.dirs", "/data/a,/data/b", f"{path}:3", True),
        ConfigFileEntry("log.retention.hours", "24", f"{path}:4", True),
        ConfigFileEntry("broker.rack", "on", f"{path}:5", True),
    ]


@pytest.mark.parametrize(
    ("name", "text", "says"),
    [
        ("node.yaml", "node.id: [1\n", "node.yaml:2: "),
        ("node.yaml", "- node.id\n", "node.yaml:1: settings must be lines of `name: value`"),
        ("node.yaml", "log.dirs: [[/a]]\n", "node.yaml:1: log.dirs must be a list of strings"),
    ],
)
def test_a_file_that_does_not_parse_is_refused_with_its_line(tmp_path: Path, name: str, text: str, says: str) -> None:
    path = tmp_path / name
    path.write_text(text)
    with pytest.raises(UsageError) as found:
        read_config(str(path))
    assert says in found.value.message


def test_a_file_that_is_not_there_or_is_no_text_is_refused(tmp_path: Path) -> None:
    with pytest.raises(UsageError, match=r"none\.yaml cannot be read: no such file"):
        read_config(str(tmp_path / "none.yaml"))
    binary = tmp_path / "node.yaml"
    binary.write_bytes(b"node.id: \xff\n")
    with pytest.raises(UsageError, match="is not UTF-8"):
        read_config(str(binary))


@pytest.mark.parametrize(
    ("voters", "says"),
    [
        ("1@a:9093,2@b:9093", "there are 2 voters, but this node has no controller listener"),
        ("1@a:9093,1@b:9093", "a node is named twice"),
    ],
)
def test_voters_that_cannot_be_a_quorum_are_refused(voters: str, says: str) -> None:
    entries = [
        ConfigFileEntry("node.id", "1", "node.yaml:1"),
        ConfigFileEntry("controller.quorum.voters", voters, "node.yaml:2"),
    ]
    with pytest.raises(UsageError, match=f"node.yaml:2: {says}"):
        Settings.of(entries)


def test_several_voters_have_shorter_default_timeouts() -> None:
    given = {
        "node.id": "1",
        "listeners": "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093",
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.voters": "1@127.0.0.1:9093,2@127.0.0.1:9193",
        "broker.heartbeat.interval.ms": "700",
    }
    settings = Settings.of([ConfigFileEntry(name, text, "node.yaml") for name, text in given.items()])
    assert settings.integer("controller.quorum.election.timeout.ms") == 500
    assert not settings.is_set("controller.quorum.election.timeout.ms")
    assert settings.integer("broker.heartbeat.interval.ms") == 700
    assert [one.port for one in settings.listeners] == [9092]
    assert [one.port for one in settings.controller_listeners] == [9093]
    del given["broker.heartbeat.interval.ms"]
    for session_ms, heartbeat_ms in (("9000", 500), ("1400", 200)):
        entries = (given | {"broker.session.timeout.ms": session_ms}).items()
        settings = Settings.of([ConfigFileEntry(name, text, "node.yaml") for name, text in entries])
        assert settings.integer("broker.heartbeat.interval.ms") == heartbeat_ms
