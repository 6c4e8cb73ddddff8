"""What the container's entry point makes of variables, mounted files and volumes."""

from __future__ import annotations

import os
import random
import socket
from pathlib import Path

import pytest
from support.clusters.containers import mount, mount_volumes
from support.command_runner import run_command

from logctl.common.errors import OperationFailed, UsageError
from logctl.engine.config.catalogue import broker_settings
from logctl.engine.config.settings import Settings
from logctl.engine.listeners.settings import ListenerSettings
from logctl.engine.quorum.election_state import ElectionState, encode_state
from logctl.local.container.script_format import ScriptFormat
from logctl.local.container.settings import (
    _SCRIPTS_FILE,
    DEFAULT_CLUSTER_ID,
    ROOT_VARIABLE,
    ContainerSettings,
    container_settings,
)
from logctl.local.container.start import format_if_new
from logctl.local.container.variables import entries_of, setting_name, variable_name
from logctl.local.container.volumes import unused_volume_warnings

SASL = {"KAFKA_LISTENERS": "SASL_PLAINTEXT://127.0.0.1:1", "KAFKA_SASL_ENABLED_MECHANISMS": "PLAIN"}
BITNAMI_SASL = {"KAFKA_CFG_LISTENERS": "SASL_PLAINTEXT://127.0.0.1:1"}
TLS = {"KAFKA_ADVERTISED_LISTENERS": "SSL://kafka:9093"}
CONTROLLER = {
    "KAFKA_NODE_ID": "1",
    "KAFKA_PROCESS_ROLES": "controller",
    "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
    "KAFKA_LISTENERS": "CONTROLLER://0.0.0.0:9093",
}
VOTER = CONTROLLER | {"KAFKA_CONTROLLER_QUORUM_VOTERS": "1@a:9093"}


def container(root: Path, **variables: str) -> ContainerSettings:
    return container_settings({ROOT_VARIABLE: str(root), **variables})


def texts(root: Path, **variables: str) -> dict[str, str]:
    return {entry.name: entry.text for entry in container(root, **variables).entries}


def checked(root: Path, **variables: str) -> Settings:
    return Settings.of(container(root, **variables).entries)


def refusal(root: Path, **variables: str) -> str:
    with pytest.raises(UsageError) as raised:
        format_if_new(container(root, **variables))
    return f"{raised.value.message} {raised.value.hint}"


def test_no_variable_gives_one_node_on_9092(tmp_path: Path) -> None:
    settings = checked(tmp_path, PATH="/bin", CLUSTER_ID="")
    assert [(one.host, one.port) for one in (*settings.listeners, *settings.advertised)] == [
        ("", 9092),
        ("localhost", 9092),
    ]
    assert (settings.node_id, settings.is_broker, settings.is_controller) == (1, True, True)
    assert settings.log_dirs == [f"{tmp_path}/tmp/kraft-combined-logs"]
    assert container(tmp_path, CLUSTER_ID="")[1:4] == ("", [], DEFAULT_CLUSTER_ID)


def test_a_node_with_roles_gets_the_defaults_of_the_broker_not_of_the_default_file(tmp_path: Path) -> None:
    settings = checked(tmp_path, **CONTROLLER, KAFKA_ADVERTISED_LISTENERS="")
    assert (settings.log_dirs, settings.integer("offsets.topic.replication.factor")) == (
        [f"{tmp_path}/tmp/kafka-logs"],
        3,
    )
    assert checked(tmp_path, **CONTROLLER, KAFKA_LOG_DIR="/data").log_dirs == ["/data"]


def test_every_setting_has_a_variable() -> None:
    chance = random.Random(1)
    made_up = [
        "".join(chance.choice(("a", "kafka")) + chance.choice("._-") for _ in range(4)) + "z" for _ in range(200)
    ]
    for name in (*broker_settings(), *made_up):
        assert setting_name(variable_name(name)) == name


def test_variables_override_the_mounted_file(tmp_path: Path) -> None:
    mount(tmp_path, "/mnt/shared/config/server.properties", "num.partitions=2\nbroker.rack=a")
    settings = checked(tmp_path, KAFKA_NUM_PARTITIONS="5")
    assert (settings.integer("num.partitions"), settings.text("broker.rack")) == (5, "a")


def test_listeners_follow_from_the_advertised_listeners(tmp_path: Path) -> None:
    derived = texts(tmp_path, KAFKA_LISTENERS="", KAFKA_ADVERTISED_LISTENERS="A://kafka:1,B://[::1]:2")
    assert derived["listeners"] == "A://0.0.0.0:1,B://0.0.0.0:2"


def test_an_address_without_a_host_advertises_the_full_name(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(socket, "gethostname", lambda: "kafka-0")
    monkeypatch.setattr(socket, "getfqdn", lambda: "kafka-0.kafka.svc")
    listeners = {"KAFKA_LISTENERS": "A://:1,B://:2,C://:3", "KAFKA_ADVERTISED_LISTENERS": "A://:4,B://outside:5"}
    advertised = texts(tmp_path, **listeners)["advertised.listeners"]
    assert advertised == "A://kafka-0.kafka.svc:4,B://outside:5,C://kafka-0.kafka.svc:3"


@pytest.mark.parametrize("text", ["-----BEGIN KEY-----\nc2VjcmV0\n==\n-----END KEY-----", 'M required\npassword="s";'])
def test_the_lines_of_a_secret_do_not_become_names(text: str) -> None:
    assert [entry[:2] for entry in entries_of("name", f"{text}\n", "KAFKA_NAME")] == [("name", text)]


def test_variables_without_effect_are_named_once_and_without_values(tmp_path: Path) -> None:
    names = ["KAFKA_HEAP_OPTS", "KAFKA_OPTS", "KAFKA_JMX_PORT", "KAFKA_LOG4J_LOGGERS", "KAFKA_CFG_NODE"]
    names += ["KAFKA_CONFLUENT_LICENSE", "KAFKA_CLIENT_PASSWORDS", "KAFKA_CLUSTER_ID", "KAFKA_NUM_PARTITION"]
    names += ["KAFKA_ZOOKEEPER_CONNECT", "KAFKA_SSL_KEY_CREDENTIALS"]
    made = container(tmp_path, **CONTROLLER, **dict.fromkeys(names, "s3cret"))
    log = " ".join([*made.remarks, *Settings.of(made.entries).remarks])
    assert {name: log.count(name) for name in names} == dict.fromkeys(names, 1)
    assert "num.partitions" in log
    assert "s3cret" not in log


def test_service_links_are_no_settings(tmp_path: Path) -> None:
    endings = ("SERVICE_HOST", "SERVICE_PORT", "SERVICE_PORT_CLIENTS", "PORT", "PORT_9092_TCP", "PORT_9092_TCP_PORT")
    links = {
        f"{service}_{ending}": "tcp://kafka:9092"
        for service in ("KAFKA", "KAFKA_UI", "KAFKA_PORT_A")
        for ending in endings
    }
    made = container(tmp_path, **links)
    assert made.entries == container(tmp_path).entries
    assert ["enableServiceLinks" in remark for remark in made.remarks] == [True]


def test_a_listeners_name_with_one_underscore_gets_the_right_spelling(tmp_path: Path) -> None:
    made = container(tmp_path, **SASL, KAFKA_LISTENER_NAME_SASL_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG="x")
    assert "KAFKA_LISTENER_NAME_SASL__PLAINTEXT_PLAIN_SASL_JAAS_CONFIG" in made.remarks[0]


@pytest.mark.parametrize(
    ("variables", "named"),
    [
        ({"KAFKA_CFG_AUTHORIZER_CLASS_NAME": "com.example.Authorizer", **VOTER}, "KAFKA_CFG_AUTHORIZER_CLASS_NAME"),
        ({"KAFKA_CFG_LISTENERS": "SSL://:9092", "KAFKA_CERTIFICATE_PASSWORD": "s3cret"}, "keystore"),
        ({"KAFKA_CLIENT_USERS": "a,b", "KAFKA_CLIENT_PASSWORDS": "s3cret", **BITNAMI_SASL}, "KAFKA_CLIENT_USERS"),
        (
            {
                "KAFKA_CFG_CONTROLLER_LISTENER_NAMES": "SASL_SSL",
                "KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL": "PLAIN",
            },
            "KAFKA_CONTROLLER_PASSWORD",
        ),
        ({"KAFKA_ENABLE_KRAFT": "yes", "KAFKA_NODE_ID_COMMAND": "echo 1"}, "KAFKA_NODE_ID_COMMAND"),
        ({"KAFKA_CFG_ZOOKEEPER_CONNECT": "a:2181", "KAFKA_CFG_DEFAULT_REPLICATION_FACTOR": "3"}, "several brokers"),
        ({"KAFKA_ZOOKEEPER_CONNECT": "a:2181", "KAFKA_ADVERTISED_HOST_NAME": "b"}, "KAFKA_ADVERTISED_LISTENERS"),
        ({"KAFKA_ZOOKEEPER_CONNECT": "zookeeper:2181", "KAFKA_BROKER_ID": "2"}, "KRaft"),
        ({"KAFKA_AUTHORIZER_CLASS_NAME": "com.example.Authorizer"}, "KAFKA_AUTHORIZER_CLASS_NAME"),
        ({"KAFKA_OPTS": "-Xss1m -Djava.security.manager"}, "java.security.manager"),
        ({"JAVA_TOOL_OPTIONS": "-Dcom.sun.net.ssl.checkRevocation=true", **TLS}, "checkRevocation"),
        ({"KAFKA_NUM_PARTITIONS": "many"}, "KAFKA_NUM_PARTITIONS"),
        ({"KAFKA_SSL_KEY_CREDENTIALS": "s3cret", **TLS}, "KAFKA_SSL_KEY_CREDENTIALS"),
        ({"KAFKA_OPTS": "-Djava.security.auth.login.config=/missing.conf", **SASL}, "/missing.conf"),
        ({"KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS": "127.0.0.1:9093,127.0.0.1:9094", **CONTROLLER}, "QUORUM_VOTERS"),
    ],
)
def test_a_refused_start_formats_nothing(tmp_path: Path, variables: dict[str, str], named: str) -> None:
    message = refusal(tmp_path, **variables)
    assert named in message
    assert "s3cret" not in message
    assert not list(tmp_path.iterdir())


def test_options_for_tls_do_not_stop_a_node_without_tls(tmp_path: Path) -> None:
    assert container(tmp_path, KAFKA_OPTS="-Djavax.net.ssl.trustStore=/a -Djava.security.manager=allow").remarks


def test_secrets_override_settings_only_where_apaches_image_reads_them(tmp_path: Path) -> None:
    mount(tmp_path, "/etc/kafka/secrets/password", "mounted\n\n")
    files = {"KAFKA_SSL_KEY_CREDENTIALS": "password", "KAFKA_SSL_KEYSTORE_CREDENTIALS": "password"}
    for advertised, wanted in (("SASL_SSL://kafka:1", "mounted"), ("EXTERNAL://kafka:1", "given")):
        settings = texts(tmp_path, **files, KAFKA_SSL_KEY_PASSWORD="given", KAFKA_ADVERTISED_LISTENERS=advertised)
        assert (settings["ssl.key.password"], settings["ssl.keystore.password"]) == (wanted, "mounted")


def test_a_listeners_setting_comes_before_its_jaas_section_and_that_before_the_common_section(tmp_path: Path) -> None:
    sections = 'KafkaServer { a.PlainLoginModule required user_all="${a:\\"}"; };'
    sections += (
        "b.KafkaServer { a.ScramLoginModule required username=node password=p; a.PlainLoginModule required user_b=2; };"
    )
    settings = checked(
        tmp_path,
        KAFKA_OPTS=f"-Djava.security.auth.login.config=={mount(tmp_path, 'jaas.conf', sections)}",
        KAFKA_LISTENERS="A://127.0.0.1:1,B://127.0.0.1:2,C://127.0.0.1:3",
        KAFKA_LISTENER_SECURITY_PROTOCOL_MAP="A:SASL_PLAINTEXT, B:SASL_PLAINTEXT, C:SASL_PLAINTEXT",
        KAFKA_SASL_ENABLED_MECHANISMS="PLAIN",
        KAFKA_LISTENER_NAME_C_PLAIN_SASL_JAAS_CONFIG="a.PlainLoginModule required user_c=3;",
    )
    modules = [ListenerSettings(settings, listener).login_module("PLAIN") for listener in settings.listeners]
    assert modules == [{"user_all": '${a:"}'}, {"username": "node", "password": "p", "user_b": "2"}, {"user_c": "3"}]


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("KafkaServer { com.example.Ldap required password=s3cret; };", "Ldap"),
        ("Client { a.B required; };", "KafkaServer"),
    ],
)
def test_a_jaas_file_without_a_known_module_is_refused(tmp_path: Path, text: str, named: str) -> None:
    message = refusal(tmp_path, **SASL, KAFKA_OPTS=f"-Djava.security.auth.login.config={mount(tmp_path, 'jaas', text)}")
    assert named in message
    assert "s3cret" not in message


def test_a_volume_is_formatted_once_and_only_for_its_own_cluster(tmp_path: Path) -> None:
    assert len(format_if_new(container(tmp_path, CLUSTER_ID="first"))) == 1
    assert format_if_new(container(tmp_path, CLUSTER_ID="first")) == []
    assert "CLUSTER_ID=first" in refusal(tmp_path, CLUSTER_ID="second")
    assert format_if_new(container(tmp_path)) == []


def test_bitnamis_cluster_id_applies_only_to_a_new_volume(tmp_path: Path) -> None:
    assert "cluster first" in format_if_new(container(tmp_path, KAFKA_KRAFT_CLUSTER_ID="first"))[0]
    assert format_if_new(container(tmp_path, KAFKA_KRAFT_CLUSTER_ID="second")) == []


def test_bitnamis_names_are_settings_below_apaches(tmp_path: Path) -> None:
    assert texts(tmp_path, KAFKA_BROKER_RACK="a", KAFKA_CFG_BROKER_RACK="b")["broker.rack"] == "a"
    assert setting_name("KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH") == "listener.name.sasl_ssl.ssl.client.auth"


def test_bitnamis_certificates_require_those_of_clients(tmp_path: Path) -> None:
    mount(tmp_path, "/bitnami/kafka/config/certs/kafka.keystore.jks", "")
    assert texts(tmp_path, **TLS)["ssl.client.auth"] == "required"
    assert texts(tmp_path, **TLS, KAFKA_TLS_CLIENT_AUTH="none")["ssl.client.auth"] == "none"


def test_a_file_for_confluent_local_needs_no_roles(tmp_path: Path) -> None:
    listeners = "PLAINTEXT://a:1,CONTROLLER://a:2,PLAINTEXT_HOST://a:3"
    assert checked(tmp_path, KAFKA_LISTENERS=listeners, KAFKA_CONTROLLER_QUORUM_VOTERS="1@a:2").node_id == 1


def test_a_broker_that_asks_zookeeper_for_an_id_is_node_1(tmp_path: Path) -> None:
    assert checked(tmp_path, KAFKA_ZOOKEEPER_CONNECT="a:2181", KAFKA_BROKER_ID="-1").node_id == 1


def test_existing_data_comes_before_an_empty_volume_and_a_second_folder_is_refused(tmp_path: Path) -> None:
    format_if_new(container(tmp_path))
    mount(tmp_path, f"/tmp/kraft-combined-logs/__cluster_metadata-0/{0:020}.log", "records")
    mount_volumes(tmp_path, "/var/lib/kafka/data")
    assert checked(tmp_path).log_dirs == [f"{tmp_path}/tmp/kraft-combined-logs"]
    volume = f"{tmp_path}/var/lib/kafka/data"
    assert "KAFKA_LOG_DIRS" in refusal(tmp_path, KAFKA_CFG_LOG_DIRS=volume)
    format_if_new(container(tmp_path, KAFKA_LOG_DIRS=volume))
    assert f"kraft-combined-logs and {volume}" in refusal(tmp_path)
    assert checked(tmp_path, KAFKA_METADATA_LOG_DIR=volume).log_dirs == [f"{tmp_path}/tmp/kraft-combined-logs"]


def test_a_new_node_uses_the_volume_that_the_image_declares(tmp_path):
    (volume := tmp_path / "var/lib/kafka/data").mkdir(parents=True)
    assert checked(tmp_path).log_dirs == [str(volume)]


def test_the_data_of_a_zookeeper_cluster_is_refused(tmp_path: Path) -> None:
    file = mount(tmp_path, "/var/lib/kafka/data/meta.properties", "version=0\nbroker.id=1\ncluster.id=a")
    assert "cluster with ZooKeeper" in refusal(tmp_path, KAFKA_ZOOKEEPER_CONNECT="a:2181")
    assert list(file.parent.iterdir()) == [file]


def test_the_owner_of_a_closed_volume_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    owner = tmp_path.stat().st_uid
    monkeypatch.setattr(os, "getuid", lambda: owner + 1)
    monkeypatch.setattr(os, "access", lambda path, mode: False)
    with pytest.raises(OperationFailed, match=f"belongs to user {owner}") as raised:
        format_if_new(container(tmp_path))
    assert all(remedy in str(raised.value.hint) for remedy in (f"chown -R {owner + 1}", "KAFKA_LOG_DIRS"))


def test_a_volume_without_a_directory_id_is_refused_with_a_remedy(tmp_path: Path) -> None:
    mount(tmp_path, "/var/lib/kafka/data/meta.properties", "version=1\nnode.id=1\ncluster.id=a")
    assert "add the line directory.id=" in refusal(tmp_path)


@pytest.mark.parametrize("name", ["authorizer.AclAuthorizer", "auth.SimpleAclAuthorizer"])
def test_zookeepers_authorizer_becomes_the_standard_authorizer(tmp_path: Path, name: str) -> None:
    settings = texts(tmp_path, KAFKA_ZOOKEEPER_CONNECT="a:2181", KAFKA_AUTHORIZER_CLASS_NAME=f"kafka.security.{name}")
    assert settings["authorizer.class.name"].endswith(".StandardAuthorizer")


@pytest.mark.parametrize("variables", [{}, VOTER])
def test_formatting_the_scripts_file_also_formats_the_volume(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, variables: dict[str, str]
) -> None:
    scripts_folder, volume = tmp_path / "tmp/kraft-combined-logs", tmp_path / "var/lib/kafka/data"
    monkeypatch.setitem(_SCRIPTS_FILE, "log.dirs", str(scripts_folder))
    file = mount(tmp_path, "/opt/kafka/config/server.properties", "\n".join(map("=".join, _SCRIPTS_FILE.items())))
    mount_volumes(tmp_path, "/var/lib/kafka/data")
    for cluster_id in ("first", "second"):
        formatting = ScriptFormat(str(file), cluster_id, {ROOT_VARIABLE: str(tmp_path), **variables})
        formatting.run("standalone", ["SCRAM-SHA-256=[name=alice,password=p]"])
        assert checked(tmp_path, **variables).log_dirs == [str(volume)]
        assert b"alice" in (volume / "bootstrap.checkpoint").read_bytes()
        scripts_folder.rename(tmp_path / cluster_id)  # a new container has an empty /tmp


def test_bitnamis_mounted_file_replaces_its_variables(tmp_path: Path) -> None:
    mount(tmp_path, "/bitnami/kafka/config/server.properties", "listeners=SASL_PLAINTEXT://a:1")
    variables = {"KAFKA_CFG_LISTENERS": "PLAINTEXT://a:1"}
    assert texts(tmp_path, **variables)["listeners"] == "SASL_PLAINTEXT://a:1"
    assert "KAFKA_CFG_LISTENERS: no effect" in container(tmp_path, **variables).remarks[0]


@pytest.mark.parametrize(("mechanism", "users"), [("PLAIN", []), ("SCRAM-SHA-512", ["user"])])
def test_the_inter_broker_user_is_stored_only_for_scram(tmp_path: Path, mechanism: str, users: list[str]) -> None:
    variables = BITNAMI_SASL | {
        "KAFKA_CFG_INTER_BROKER_LISTENER_NAME": "SASL_PLAINTEXT",
        "KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL": mechanism,
    }
    assert list(container(tmp_path, **variables, KAFKA_INTER_BROKER_PASSWORD="p").users) == users


def test_bitnamis_users_do_not_apply_to_another_images_variables(tmp_path: Path) -> None:
    made = container(tmp_path, **SASL | {"KAFKA_SASL_ENABLED_MECHANISMS": "SCRAM-SHA-512"}, KAFKA_CLIENT_PASSWORDS="p")
    assert not made.users
    assert "KAFKA_CLIENT_PASSWORDS: no effect" in made.remarks[0]


def test_missing_users_and_kept_users_are_logged(tmp_path: Path) -> None:
    assert "KAFKA_CLIENT_PASSWORDS" in container(tmp_path, **BITNAMI_SASL).remarks[0]
    made = container(tmp_path, **BITNAMI_SASL, KAFKA_CLIENT_PASSWORDS="p")
    assert ["keeps its SCRAM users" in format_if_new(made)[-1] for _ in range(2)] == [False, True]


def test_the_ids_of_static_voters_cannot_change_once_the_log_has_records(tmp_path: Path) -> None:
    grown = VOTER | {"KAFKA_CONTROLLER_QUORUM_VOTERS": "1@a:9093,2@b:9093,3@c:9093"}
    format_if_new(container(tmp_path, **VOTER))
    state = mount(tmp_path, "tmp/kafka-logs/__cluster_metadata-0/quorum-state", encode_state(ElectionState(), (1,)))
    assert format_if_new(container(tmp_path, **grown)) == []
    state.with_name(f"{0:020}.log").write_bytes(b"records")
    assert "quorum-add" in refusal(tmp_path, **grown)
    assert format_if_new(container(tmp_path, **VOTER | {"KAFKA_CONTROLLER_QUORUM_VOTERS": "1@moved:9093"})) == []
    for content in (encode_state(ElectionState(), None), b"damaged", b"[]", b'{"currentVoters":[1]}'):
        state.write_bytes(content)
        assert format_if_new(container(tmp_path, **grown)) == []


def test_no_second_metadata_log_is_formatted(tmp_path: Path) -> None:
    old, new = tmp_path / "old", tmp_path / "new"
    format_if_new(container(tmp_path, KAFKA_LOG_DIRS=str(old)))
    (old / "__cluster_metadata-0").mkdir()
    assert f"KAFKA_METADATA_LOG_DIR={old}" in refusal(tmp_path, KAFKA_LOG_DIRS=f"{new},{old}")
    assert not new.exists()


def test_a_voter_with_partitions_but_no_metadata_log_is_refused(tmp_path: Path) -> None:
    old, new = tmp_path / "old", tmp_path / "new"
    format_if_new(container(tmp_path, KAFKA_LOG_DIRS=str(old)))
    (old / "orders-0").mkdir()
    folders = {"KAFKA_LOG_DIRS": str(old), "KAFKA_METADATA_LOG_DIR": str(new)}
    assert str(old) in refusal(tmp_path, **folders)
    assert not new.exists()
    quorum = VOTER | {"KAFKA_CONTROLLER_QUORUM_VOTERS": "1@a:9093,2@b:9093,3@c:9093"}
    assert str(new / "__cluster_metadata-0") in refusal(tmp_path, **quorum, **folders)
    (new / "__cluster_metadata-0").mkdir(parents=True)
    assert len(format_if_new(container(tmp_path, **quorum, **folders))) == 2


def test_a_lone_controller_warns_of_its_new_quorum(tmp_path: Path) -> None:
    assert "stray" in format_if_new(container(tmp_path, **VOTER))[-1]


def test_the_default_file_completes_only_settings_without_roles(tmp_path: Path) -> None:
    file = mount(tmp_path, "/etc/kafka/docker/server.properties", "num.partitions=2\nlog.dirs=/data")
    assert checked(tmp_path).log_dirs == ["/data"]
    assert texts(tmp_path, KAFKA_NUM_PARTITIONS="3")["num.partitions"] == "3"
    assert "num.partitions" not in texts(tmp_path, **VOTER)
    assert str(file) in container(tmp_path, **VOTER).remarks[0]


def test_an_edit_of_the_scripts_file_is_refused(tmp_path: Path) -> None:
    shipped = (Path(__file__).parents[4] / "packaging/image/server.properties").read_text()
    file = mount(tmp_path, "/opt/kafka/config/server.properties", shipped)
    assert container(tmp_path).remarks == []
    file.write_text(f"{shipped}log.dirs=/data")
    assert str(file) in refusal(tmp_path)


def test_a_mounted_folder_that_cannot_be_read_is_refused(tmp_path: Path) -> None:
    folder = mount(tmp_path, "/mnt/shared/other", "").with_name("config")
    folder.symlink_to(folder)  # unlike a mode, a loop also stops root
    assert str(folder) in refusal(tmp_path)


@pytest.mark.parametrize(
    ("mounts", "log_dir", "count"),
    [
        (["/volumes/data/_data /var/lib/kafka/data"], "/tmp/logs", 1),
        (["/volumes/data/_data /var/lib/kafka/data"], "/var/lib/kafka/data", 0),
        (["/volumes/data/_data /var/lib/kafka/data", "/logs /tmp/logs"], "/tmp/logs", 0),
        ([f"/volumes/{'a' * 64}/_data /var/lib/kafka/data"], "/tmp/logs", 0),
    ],
)
def test_data_beside_the_users_volume_gets_a_warning(
    tmp_path: Path, mounts: list[str], log_dir: str, count: int
) -> None:
    table = mount(tmp_path, "mountinfo", "".join(f"2 1 8:1 {row} rw - ext4 /dev/a rw\n" for row in ["/ /", *mounts]))
    assert len(list(unused_volume_warnings(checked(tmp_path, KAFKA_LOG_DIRS=log_dir), table))) == count


@pytest.mark.parametrize(("server", "founds"), [("127.0.0.1:9093", True), ("127.0.0.1:9094", False)])
def test_only_the_bootstrap_server_itself_becomes_the_first_voter(tmp_path: Path, server: str, founds: bool) -> None:
    format_if_new(container(tmp_path, **CONTROLLER, KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=server))
    assert (tmp_path / "tmp/kafka-logs/__cluster_metadata-0").exists() == founds


@pytest.mark.slow
@pytest.mark.parametrize("words", [["1"], ["--config", "a"], ["--detach"], ["--data", "a"], ["--engine", "apache"]])
def test_from_env_excludes_other_ways_to_start(tmp_path: Path, words: list[str]) -> None:
    result = run_command(
        "node", "start", "--from-env", *words, env={ROOT_VARIABLE: str(tmp_path), "HOME": str(tmp_path)}
    )
    assert (result.code, "--from-env" in result.err) == (2, True)


def test_no_variable_is_read_without_from_env(tmp_path: Path) -> None:
    config = mount(tmp_path, "server.properties", f"log.dirs={tmp_path}/data")
    result = run_command("node", "start", "--config", str(config), env={"KAFKA_NODE_ID": "1", "HOME": str(tmp_path)})
    assert (result.code, "node.id" in result.err) == (2, True)
