"""Delegation tokens by `logctl token`, on a logctl node and on Apache Kafka."""

import os
from base64 import b64encode
from pathlib import Path

import pytest
from support.waiting import settles

from logctl.engine.controller.delegation_tokens import hmac_of
from logctl.local.local_nodes import read_properties
from logctl.security.sasl import jaas

pytestmark = pytest.mark.xdist_group("logins")


def user(broker, name):
    return broker.credentials.of_client("PLAIN") | {"sasl.username": name}


def create(broker, path, *options, by="ann"):
    """The id of a new token, and the properties that log in with it."""
    done = broker.logctl(user(broker, by), "token", "create", str(path), *options, "-o", "json")
    return done.json["changes"][0]["now"]["id"], {"security.protocol": "SASL_PLAINTEXT", **read_properties(path)}


def listed(broker, name):
    return {one["name"]: one for one in broker.logctl(user(broker, name), "token", "list", "-o", "json").json["tokens"]}


def test_a_token_logs_in_as_its_owner_until_it_is_expired(broker, java, tmp_path):
    token, login = create(broker, tmp_path / "job")
    assert broker.topics(login) == ["of-ann"]
    assert java.ask({"bootstrap.servers": broker.address("SASL_PLAINTEXT"), **login}) == {"topics": ["of-ann"]}
    broker.logctl(user(broker, "ann"), "token", "expire", token, code=5)
    broker.logctl(user(broker, "ann"), "token", "expire", token, "-y")
    broker.logctl(user(broker, "ann"), "token", "expire", token, "--if-exists")
    assert (
        "already exists"
        in broker.logctl(user(broker, "ann"), "token", "create", str(tmp_path / "job"), "--if-not-exists").err
    )
    assert broker.topics(login) is None


def test_both_engines_derive_the_same_secret(apache, tmp_path):
    token, login = create(apache, tmp_path / "job")
    secret = hmac_of(apache.settings["delegation.token.secret.key"].encode(), token)
    assert b64encode(secret).decode() in login["sasl.jaas.config"]


def test_the_secret_is_in_its_file_only(ours, tmp_path):
    token, login = create(ours, tmp_path / "job")
    renewed = ours.logctl(user(ours, "ann"), "token", "renew", token)
    journal = Path(os.environ["XDG_STATE_HOME"], "logctl", "journal.jsonl").read_text()
    assert token in journal
    assert jaas.parse(login["sasl.jaas.config"]).options["password"] not in f"{journal}{renewed}{listed(ours, 'ann')}"
    assert (tmp_path / "job").stat().st_mode & 0o777 == 0o600


def test_a_renewer_renews_within_the_lifetime(broker, tmp_path):
    token, _ = create(broker, tmp_path / "job", "--renewer", "User:bob", "--lifetime", "2h")
    end_ms = listed(broker, "bob")[token]["issued_ms"] + 7_200_000
    broker.logctl(user(broker, "bob"), "token", "expire", token, "--after", "10m", "-y")
    assert listed(broker, "bob")[token]["expires_ms"] < end_ms
    renewal = "token", "renew", token, "--period", "3d"
    assert "expires in at most 3 d" in broker.logctl(user(broker, "bob"), *renewal, "--dry-run").out
    broker.logctl(user(broker, "bob"), *renewal)
    assert listed(broker, "bob")[token]["expires_ms"] == end_ms


def test_another_user_sees_it_by_an_acl_and_cannot_renew_it(broker, tmp_path):
    token, _ = create(broker, tmp_path / "job")
    assert token not in listed(broker, "eve")
    broker.logctl({}, "acl", "grant", "--principal", "User:eve", "--operation", "describe", "--delegation-token", token)
    assert token in listed(broker, "eve")
    assert "OWNER_MISMATCH" in broker.logctl(user(broker, "eve"), "token", "renew", token, code=1).err


def test_a_token_for_another_owner_needs_an_acl(broker, tmp_path):
    words = "token", "create", str(tmp_path / "job"), "--owner", "User:ann"
    assert "cannot create the delegation token" in broker.logctl(user(broker, "bob"), *words, code=8).err
    right = "--principal", "User:bob", "--operation", "create-tokens", "--user-principal", "User:ann"
    broker.logctl({}, "acl", "grant", *right)
    token, login = create(broker, tmp_path / "job", "--owner", "User:ann", by="bob")
    assert broker.topics(login) == ["of-ann"]
    assert listed(broker, "ann")[token]["requester"] == "User:bob"


def test_neither_a_token_nor_an_anonymous_client_gets_tokens(broker, tmp_path):
    for login in (create(broker, tmp_path / "job")[1], {}):
        assert "REQUEST_NOT_ALLOWED" in broker.logctl(login, "token", "create", str(tmp_path / "more"), code=1).err


def test_a_token_past_its_expiry_is_refused_before_it_is_removed(ours, tmp_path):
    token, login = create(ours, tmp_path / "job", "--lifetime", "1ms")
    settles(lambda: ours.topics(login), None)
    assert "TOKEN_EXPIRED" in ours.logctl(user(ours, "ann"), "token", "renew", token, code=1).err


def test_no_token_is_left_when_its_file_cannot_be_made(ours, tmp_path):
    before = listed(ours, "ann")
    assert "already exists" in ours.logctl(user(ours, "ann"), "token", "create", str(tmp_path), code=2).err
    assert "cannot be written" in ours.logctl(user(ours, "ann"), "token", "create", f"{tmp_path}/a/b", code=1).err
    assert listed(ours, "ann") == before
