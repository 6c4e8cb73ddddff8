"""A protection in the settings is enforced, or the start stops and names its replacement."""

import pytest
from support.command_runner import run_command

from logctl.common.errors import UsageError
from logctl.engine.config import catalogue
from logctl.engine.config.authorizer_settings import STANDARD
from logctl.engine.config.config_file import ConfigFileEntry, read_config
from logctl.engine.config.protections import PROTECTIONS
from logctl.engine.config.settings import Settings
from logctl.engine.network.limits import limits_of

VOTER = "node.id=1 controller.listener.names=CONTROLLER controller.quorum.voters=1@a:9093,2@b:9093"
TLS = "ssl.keystore.location=node.pem sasl.enabled.mechanisms=SCRAM-SHA-512"
MAP = "listener.security.protocol.map"


def settings(lines, from_file=True):
    return Settings.of(ConfigFileEntry(*line.split("=", 1), "file", from_file) for line in lines.split())


@pytest.mark.parametrize("prefix", ["", "listener.name.plaintext.", "listener.name.PLAINTEXT.scram-sha-512."])
def test_a_protection_that_cannot_be_given_stops_the_start(prefix):
    for name, protection in PROTECTIONS.items():
        with pytest.raises(UsageError, match=f"cannot enforce {prefix}{name}=7") as refused:
            settings(f"{prefix}{name}=7")
        assert protection.replacement in refused.value.hint
        for value in filter(None, (catalogue.broker_settings()[name].default, *protection.accepted)):
            settings(f"{prefix}{name}={value}")


def test_every_class_of_the_catalogue_is_a_protection_or_restricts_no_client():
    harmless = ("group.", "remote.log.", "replica.selector.", "sasl.client.", "sasl.login.")
    classes = {name for name in catalogue.broker_settings() if ".class" in name and not name.startswith(harmless)}
    assert classes - set(PROTECTIONS) == {"sasl.oauthbearer.jwt.retriever.class"}


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("listener.name.plaintext.ssl.client.auht=required", "there is no setting"),
        ("listener.name.plaintext.scram.connections.max.reauth.ms=1", "there is no setting"),
        ("listener.name.absent.ssl.client.auth=required", "there is no listener ABSENT"),
    ],
)
def test_a_wrong_prefixed_name_is_reported_in_a_file_and_refused_as_an_option(line, message):
    assert message in settings(line).remarks[0]
    with pytest.raises(UsageError, match=message):
        settings(line, from_file=False)


def test_a_setting_that_no_listener_has_of_its_own_is_reported():
    assert "does not act on it" in settings("listener.name.plaintext.max.connections.per.ip=1").remarks[0]


def test_a_name_given_twice_has_its_last_value(tmp_path):
    path = tmp_path / "server.properties"
    path.write_text(f"num.partitions=unset\nnum.partitions=4\nnode.id=1\nlog.dirs={tmp_path}/data\n")
    assert Settings.of(read_config(str(path))).integer("num.partitions") == 4
    done = run_command("node", "format", "--config", str(path))
    assert (done.code, f"{path}:2: num.partitions is set again" in done.err) == (0, True)


@pytest.mark.parametrize(
    ("lines", "added"),
    [
        (f"listeners=PLAINTEXT://a:1,CONTROLLER://a:9093 authorizer.class.name={STANDARD} super.users=User:admin",
         "super.users=User:admin;User:ANONYMOUS"),
        ("listeners=SSL://a:1,CONTROLLER://a:9093 inter.broker.listener.name=SSL",
         f"{MAP}=SSL:SSL,CONTROLLER:PLAINTEXT"),
        (f"listeners=SASL_SSL://a:1,CONTROLLER://a:9093 {MAP}=SASL_SSL:SASL_SSL,CONTROLLER:SSL",
         "inter.broker.listener.name=SASL_SSL"),
        (f"listeners=PLAINTEXT://a:1,SSL://a:2,CONTROLLER://a:9093 {MAP}=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:SSL",
         "inter.broker.listener.name=SSL"),
        (f"listeners=PLAINTEXT://127.0.0.1:1,OUT://a:2,CONTROLLER://a:9093 {MAP}=PLAINTEXT:PLAINTEXT,OUT:PLAINTEXT",
         "inter.broker.listener.name=OUT"),
    ],
)  # fmt: skip
def test_a_file_that_relied_on_a_trusted_port_gets_the_line_to_add(lines, added):
    with pytest.raises(UsageError) as refused:
        settings(f"{VOTER} {TLS} {lines}")
    assert f"the line {added}" in refused.value.hint
    settings(f"{VOTER} {TLS} {lines} {added}")


def test_limits_for_addresses_are_read():
    limits = limits_of(settings("max.connections.per.ip=0 max.connections.per.ip.overrides=0:0:0:0:0:0:0:1:3"))
    assert (limits.limits_loopback, limits.connections_of_ip_max) == (True, {"::1": 3})


def test_log_directories_that_down_would_not_find_are_refused_before_the_start(tmp_path):
    data = tmp_path / "data"
    done = run_command("up", "--detach", "--port", "0", "--data", str(data), "-c", f"log.dirs={data}/a,{data}/b")
    assert (done.code, f"-c log.dirs={data}/node-1," in done.err, data.exists()) == (2, True, False)
