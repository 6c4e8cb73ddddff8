"""rotate-scram-password, onboard-service, offboard-service and lock-out-credential."""

import re
from contextlib import ExitStack, closing
from secrets import token_hex

import pytest
from confluent_kafka import Consumer, KafkaException, TopicPartition, admin
from support.allowances import ANY_ACL
from support.untidy.access import DENIED, acls_of, can_log_in, can_write, producer_of, write_error
from support.untidy.approvals import at_approval
from support.untidy.cluster import TIMEOUT_S
from support.untidy.live_clients import live_clients
from support.waiting import wait_until

SHA_256, SHA_512 = "SCRAM-SHA-256", "SCRAM-SHA-512"

LOGGED_OUT = "_MSG_TIMED_OUT"  # logctl's nodes close the connections of a deleted user


@pytest.fixture
def user():
    return f"service-{token_hex(3)}"


def onboard(cluster, user, password=None, **options):
    env = {"SECRET": password or cluster.password}
    result = cluster.play("onboard-service", user=user, password="env:SECRET", env=env, **options)
    cluster.settle()
    return result


def run_as(cluster, properties, *words, code=0):
    """Run a command with another login. librdkafka has no delegation tokens, so logctl is their client."""
    file = cluster.home / "login.properties"
    file.touch(0o600)
    file.write_text(f"security.protocol=SASL_SSL\nssl.ca.location={cluster.data}/tls/ca.pem\n{properties}")
    env = {"LOGCTL_CONTEXT": "", "XDG_CONFIG_HOME": str(cluster.home / "no-contexts")}
    return cluster.run(*words, "-b", cluster.bootstrap, "--command-config", file, env=env, code=code)


def login(cluster, user):
    return f"sasl.mechanism={SHA_512}\nsasl.username={user}\nsasl.password={cluster.password}\n"


def new_token(cluster, requester, *options):
    """Return the client properties of a new delegation token."""
    file = cluster.home / f"token-{token_hex(4)}"
    run_as(cluster, login(cluster, requester), "token", "create", file, *options)
    cluster.settle()
    return file.read_text()


def token_id(properties):
    return re.search('username="(.*?)"', properties)[1]


def quotas_of(cluster, user):
    return [quota["limits"] for quota in cluster.run("quota", "list", "--user", user, "-o", "json").json["quotas"]]


@pytest.mark.judges("rotate-scram-password")
def test_a_user_with_both_mechanisms_gets_a_new_password_without_downtime(untidy, user):
    def rotate(password, **options):
        env = {"NEW": password}
        return untidy.play("rotate-scram-password", "--approve", user=user, password="env:NEW", env=env, **options)

    def switch_clients():
        assert can_log_in(untidy, user)
        new_clients.enter_context(live_clients(untidy.client_settings(user, "second", SHA_256), ["orders"]))
        old_clients.close()

    untidy.add_user(user, "read topic orders", "write topic orders", "read group *")
    untidy.add_user(user, mechanism=admin.ScramMechanism.SCRAM_SHA_256)
    with ExitStack() as old_clients, ExitStack() as new_clients:
        old_clients.enter_context(untidy.live_clients(user=user))
        assert f"-p old={SHA_512} -p new={SHA_256}" in " ".join(rotate("second", code=1).err.split())
        with at_approval(switch_clients):
            rotate("second", old=SHA_512, new=SHA_256)
    assert not any(can_log_in(untidy, user, None, mechanism) for mechanism in (SHA_256, SHA_512))
    rotate("third")
    untidy.settle()
    rotate("fourth", code=1)
    assert (can_log_in(untidy, user, "third"), can_log_in(untidy, user, "second", SHA_256)) == (True, False)


def test_the_plan_of_a_rotation_deletes_only_a_password(untidy, user):
    untidy.run("user", "create", user, "--mechanism", SHA_256, "--password", "env:NEW", env={"NEW": "first"})
    untidy.settle()
    given = "-p", f"user={user}", "-p", "password=env:NEW"
    plan = untidy.run("playbook", "plan", "rotate-scram-password", *given, env={"NEW": "second"}).out
    assert f"delete the {SHA_256} password" in plan


@pytest.mark.judges("onboard-service", "offboard-service")
def test_a_service_gets_only_its_topics_and_leaves_only_its_data(untidy, user):
    acls = acls_of(untidy)
    onboard(untidy, user, reads="ordres", code=1)
    untidy.play("offboard-service", "--approve", user=f"{user}-mistyped", code=1)
    assert not can_log_in(untidy, user)
    onboard(untidy, user, reads="orders,prices", writes="orders")
    onboard(untidy, user, "ignored", reads="orders,prices", writes="orders", rate="1MiB")
    assert not can_write(untidy, user, "prices")
    with producer_of(untidy, user) as producer:
        assert set(producer.list_topics(timeout=TIMEOUT_S).topics) == {"orders", "prices"}
    assert quotas_of(untidy, user) == [{"producer_byte_rate": 1 << 20, "consumer_byte_rate": 1 << 20}]
    with untidy.live_clients(user=user, group=user):
        untidy.play("offboard-service", "--approve", user=user, code=1)

    for client in (("--client", "batch"), ("--client-defaults",)):
        untidy.run("quota", "set", "--user", user, *client, "request_percentage=50", "-y")
    token, own_token = new_token(untidy, user, "--renewer", "User:admin"), new_token(untidy, user)
    assert "token expire" in untidy.play("offboard-service", "--approve", user=user, code=1).err
    run_as(untidy, login(untidy, user), "token", "expire", "-y", token_id(own_token))
    untidy.play("offboard-service", user=user, code=5)
    with untidy.live_clients(user=user, group=user):  # the service comes back while the approval is open
        untidy.run("playbook", "resume", "last", "-y", "--approve", code=1)
    offsets, granted = untidy.committed(user), acls_of(untidy)
    assert "leaves behind" not in untidy.play("offboard-service", "--approve", user=user).err
    untidy.run("playbook", "rollback", "last", "-y", code=None)
    assert (acls_of(untidy), len(quotas_of(untidy, user)), can_log_in(untidy, user)) == (granted, 3, False)
    for _ in range(2):
        untidy.play("offboard-service", "--approve", user=user)
        assert (acls_of(untidy), quotas_of(untidy, user), untidy.committed(user)) == (acls, [], offsets)
    run_as(untidy, token, "topic", "list", code=8)


@pytest.mark.judges("lock-out-credential")
def test_open_connections_and_tokens_of_a_leaked_user_lose_all_access(untidy, user, engine):
    untidy.add_user(user, "all topic *", "read group *", "alter broker kafka-cluster")
    token, own_token = new_token(untidy, user, "--renewer", "User:admin"), new_token(untidy, user)
    assert "orders" in run_as(untidy, own_token, "topic", "list").out
    member = {"group.id": user, "enable.auto.commit": False}
    with (
        untidy.live_clients(),
        producer_of(untidy, user) as producer,
        closing(Consumer(untidy.client_settings(user) | member)) as consumer,
    ):
        operator = admin.AdminClient(untidy.client_settings(user))

        def create_topic():
            operator.create_topics([admin.NewTopic(user, 1)], validate_only=True)[user].result(TIMEOUT_S)

        create_topic()
        for broker in (admin.ConfigResource("broker", str(node)) for node in (1, 2, 3)):
            operator.describe_configs([broker])[broker].exception(TIMEOUT_S)  # connects to every broker
        consumer.assign([TopicPartition("orders", 0, 0)])
        assert consumer.poll(TIMEOUT_S).error() is None
        assert write_error(producer, "orders") is None

        assert token_id(own_token) in untidy.play("lock-out-credential", "--approve", user=user).out
        assert not can_log_in(untidy, user)
        assert write_error(producer, "orders") == (LOGGED_OUT if engine == "logctl" else DENIED)
        if engine != "logctl":
            wait_until(lambda: DENIED in [m.error().name() for m in consumer.consume(999, 0.05) if m.error()], DENIED)
            with pytest.raises(KafkaException, match=DENIED):
                create_topic()
    run_as(untidy, token, "topic", "list", code=8)
    assert "orders" not in run_as(untidy, own_token, "topic", "list").out
    acls = acls_of(untidy)
    untidy.play("lock-out-credential", "--approve", user=user)
    onboard(untidy, user, reads="orders", code=1)
    for refused in ("admin", "misspelt"):
        untidy.play("lock-out-credential", "--approve", user=refused, code=1)
    assert acls_of(untidy) == acls


def test_a_lock_out_fails_while_the_user_can_read_the_token_of_another_user(untidy, user):
    untidy.add_user(user)
    token = new_token(untidy, "shop", "--renewer", f"User:{user}")
    assert token_id(token) in untidy.play("lock-out-credential", "--approve", user=user, code=1).err
    assert not can_log_in(untidy, user)
    untidy.add_user(user)
    new_token(untidy, user)  # deny ACLs do not keep a connected user from creating a token


@pytest.mark.parametrize(
    "setting",
    ["super.users=User:admin;User:__logctl_node;User:leaked", "allow.everyone.if.no.acl.found=true"],
    ids=["super", "everyone"],
)
def test_settings_that_defeat_deny_acls_stop_a_lock_out(new_untidy, engine, setting):
    cluster = new_untidy(nodes=1, filled=False, settings=dict([setting.split("=")]))
    cluster.add_user("leaked")
    cluster.create_topic("open", [(1,)])
    cluster.play("lock-out-credential", user="leaked", code=1 if engine == "logctl" else 5)
    assert (acls_of(cluster, "leaked"), can_log_in(cluster, "leaked")) == ([], True)
    if setting.startswith("super.users"):
        with producer_of(cluster, "leaked") as producer:
            assert write_error(producer, "open") is None
            cluster.run(
                "acl", "grant", ANY_ACL, "--deny-principal", "User:leaked", "--operation", "all", "--topic", "*", "-y"
            )
            cluster.run("user", "delete", "leaked", "-y")
            assert not can_log_in(cluster, "leaked")
            assert write_error(producer, "open") == (LOGGED_OUT if engine == "logctl" else None)


def test_the_runbooks_without_an_authorizer(new_untidy):
    cluster = new_untidy(nodes=1, filled=False, secure=False, settings={"delegation.token.secret.key": ""})
    cluster.create_topic("open", [(1,)])
    cluster.add_user("leaked", password="secret")
    assert "has no authorizer" in cluster.play("lock-out-credential", "--approve", user="leaked", code=1).err
    assert "need an authorizer" in onboard(cluster, "new", "secret", reads="open", code=1).err
    assert list(cluster.ask("describe_user_scram_credentials")) == ["leaked"]
    cluster.play("offboard-service", "--approve", user="leaked")
    assert (
        "not blocked" in cluster.play("retire-topic", "--approve", topic="open", grace="1ms", accept_doubt="true").out
    )
    assert (cluster.ask("describe_user_scram_credentials"), "open" in cluster.metadata().topics) == ({}, False)


@pytest.mark.clusters("logctl")
def test_a_rehearsal_has_the_acls_of_the_cluster(untidy, user):
    untidy.add_acls(user, "read topic orders")
    acls = acls_of(untidy)
    untidy.run("playbook", "rehearse", "lock-out-credential", "-p", f"user={user}")
    assert acls_of(untidy) == acls
