"""The address and the login of a registry or a Connect cluster, and the HTTP client that uses them."""

from __future__ import annotations

import os
import ssl
from contextlib import ExitStack, closing

import pytest
from support.fakes.scripted_http import scripted_http
from support.generators.certificates import Authority
from support.ports import free_port

from logctl.admin.changes.operation import Plan, refuse_other_services
from logctl.admin.changes.plan_files import plan_from
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.contexts import contexts
from logctl.admin.contexts.service_kinds import NoService
from logctl.admin.contexts.services import parse_urls, service_of
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.records.record_view import record_view
from logctl.client.deadline import Deadline
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed, Unreachable, UsageError
from logctl.local.services import LocalService, claimed_name, publish_service, withdraw_service
from logctl.security.http_json import JsonService
from logctl.services.connect.plugin import CONNECT
from logctl.services.registry.plugin import REGISTRY

ANN = "Basic YW5uOnB3"


@pytest.fixture(autouse=True)
def own_folders(tmp_path, monkeypatch):
    for name in ("CONFIG", "STATE", "DATA"):
        monkeypatch.setenv(f"XDG_{name}_HOME", str(tmp_path / name))


def save_context(properties):
    contexts.update_contexts(
        lambda _: contexts.Contexts("prod", {"prod": contexts.Context("prod", properties=properties)})
    )


def get(kind, **flags):
    with open_session(ClusterTarget(broker_optional=True, **flags), 30) as session:
        return service_of(session, kind).call("GET", "/", session.deadline)


@pytest.mark.parametrize("kind", [CONNECT, REGISTRY], ids=["connect", "registry"])
def test_the_login_of_a_context_goes_only_to_its_own_urls(kind, monkeypatch):
    with scripted_http(lambda _: (200, {})) as own, scripted_http(lambda _: (200, {})) as other:
        save_context({f"{kind.prefix}url": own.url, f"{kind.prefix}basic.auth.user.info": "ann:pw"})
        get(kind)
        get(kind, services={kind.name: f"{own.url}/"})
        get(kind, services={kind.name: other.url})
        get(kind, services={kind.name: f"{other.url},{own.url}"})
        get(kind, properties=[f"{kind.prefix}url={other.url}"])
        monkeypatch.setenv(kind.variable, other.url)
        get(kind)
        monkeypatch.setenv("LOGIN", "ann:pw")
        get(kind, properties=[f"{kind.prefix}basic.auth.user.info=env:LOGIN"])
    assert [request.authorization for request in own.requests] == [ANN, ANN]
    assert [request.authorization for request in other.requests] == [None, None, None, None, ANN]


def test_decoding_records_does_not_use_the_login_for_another_registry():
    with scripted_http(lambda _: (404, b"{}")) as own, scripted_http(lambda _: (404, b"{}")) as other:
        save_context({"schema.registry.url": own.url, "basic.auth.user.info": "ann:pw"})
        for url in (None, other.url):
            with open_session(ClusterTarget(services={"registry": url}, broker_optional=True), 30) as session:
                record_view().connect(session).decoder.decode(b"\0\0\0\0\1x")
    assert [request.authorization for request in (*own.requests, *other.requests)] == [ANN, None]


def test_a_refusal_explains_a_withheld_login():
    save_context({"connect.url": "http://own:8083", "connect.basic.auth.user.info": "ann:pw"})
    with scripted_http(lambda _: (401, b"<html>")) as other, pytest.raises(AccessDenied) as refusal:
        get(CONNECT, services={"connect": other.url})
    withheld = (
        f"the {CONNECT.title} login from context prod was not sent: it applies only to the connect.url "
        "set there, and another URL is in use"
    )
    assert withheld in refusal.value.hint


def test_a_client_certificate_goes_only_to_the_contexts_urls(tmp_path):
    authority = Authority(tmp_path)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=authority.trust)
    tls.load_cert_chain(authority.issue("127.0.0.1").pem)
    tls.verify_mode = ssl.CERT_REQUIRED
    login = {"connect.ssl.keystore.location": str(authority.issue("ann").pem)}
    with scripted_http(lambda _: (200, {}), tls) as server:
        save_context({"connect.url": server.url, **login})
        with pytest.raises(Unreachable, match="certificate is not trusted") as untrusted:
            get(CONNECT)
        assert "connect.ssl.ca.location" in untrusted.value.hint
        save_context({"connect.url": server.url, "connect.ssl.ca.location": str(authority.trust), **login})
        assert get(CONNECT).ok
        with pytest.raises(Unreachable):
            get(CONNECT, services={"connect": f"{server.url}/other"})
    assert len(server.requests) == 1


def test_a_temporary_cluster_ignores_the_services_of_the_environment(monkeypatch):
    monkeypatch.setenv("LOGCTL_CONNECT_URL", f"http://127.0.0.1:{free_port()}")
    with pytest.raises(NoService, match="this temporary demo or rehearsal cluster has no Connect cluster"):
        get(CONNECT, is_temporary=True)


def test_without_an_address_the_error_names_the_flag():
    with pytest.raises(NoService, match="no Connect cluster is known") as missing:
        get(CONNECT)
    assert "--connect URL" in missing.value.hint


def test_a_local_service_is_used_only_for_its_own_cluster():
    saved = {name: contexts.Context(name, "127.0.0.1:1", cluster_id=name) for name in ("own", "other")}
    contexts.update_contexts(lambda _: contexts.Contexts(None, saved))
    with scripted_http(lambda _: (200, {})) as server, claimed_name("connect", None) as name:
        publish_service(LocalService(name, "connect", "running", os.getpid(), server.url, "own", "127.0.0.1:1"))
        assert get(CONNECT, context="own").ok
        assert get(CONNECT, bootstrap="127.0.0.1:1").ok
        for kind, context in ((CONNECT, "other"), (REGISTRY, "own")):
            with pytest.raises(NoService):
                get(kind, context=context)


@pytest.fixture
def local_service():
    """Describes a service of the context's cluster. No request is sent to its URL."""
    contexts.update_contexts(
        lambda _: contexts.Contexts("own", {"own": contexts.Context("own", "127.0.0.1:1", cluster_id="own")})
    )

    def describe(kind, identity, port, state="running", **fields):
        with ExitStack() as lock:
            name = lock.enter_context(claimed_name(kind.name, fields.pop("name", f"at-{port}")))
            url = f"http://127.0.0.1:{port}"
            service = LocalService(name, kind.name, "running", os.getpid(), url, "own", "127.0.0.1:1", started_ms=port)
            publish_service(service._replace(identity=identity, **fields))
            if state == "stopped":
                withdraw_service(name)
            if state == "running":
                running.enter_context(lock.pop_all())

    with ExitStack() as running:
        yield describe


def local_ports(kind):
    with open_session(ClusterTarget(broker_optional=True), 30) as session:
        return [int(url.rpartition(":")[2]) for url in service_of(session, kind).urls]


DEFAULTS = pytest.mark.parametrize(("kind", "default"), [(REGISTRY, "_schemas"), (CONNECT, "logctl-connect")])


@DEFAULTS
def test_all_running_instances_of_the_default_service_are_preferred(local_service, kind, default):
    local_service(kind, "other", 1)
    assert local_ports(kind) == [1]
    for port, state in ((2, "died"), (3, "running"), (4, "running")):
        local_service(kind, default, port, state)
    assert local_ports(kind) == [3, 4]


@DEFAULTS
def test_another_service_does_not_replace_one_that_has_died(local_service, kind, default):
    local_service(kind, "other", 1)
    local_service(kind, default, 2, "died", data="/my data")
    with pytest.raises(Unreachable, match="the local service named at-2 has died") as down:
        local_ports(kind)
    assert "`logctl up --data '/my data' --detach`" in down.value.hint
    with open_session(ClusterTarget(broker_optional=True), 30) as session:
        assert not record_view().connect(session).schemas.has_registry


@pytest.mark.parametrize(("usual", "state"), [("_schemas", "stopped"), ("a", "stopped"), ("a", "running")])
def test_an_ambiguous_choice_of_local_services_is_refused(local_service, usual, state):
    local_service(REGISTRY, usual, 1, state)
    local_service(REGISTRY, "b", 2, name="at-1" if state == "stopped" else "at-2")
    with pytest.raises(NoService, match=rf"topic {usual} \({state}.*topic b \(running at http://127.0.0.1:2\)"):
        local_ports(REGISTRY)


def test_the_hint_for_a_dead_service_repeats_its_port_and_topic(local_service):
    local_service(REGISTRY, "cust", 7, "died", context="own")
    with pytest.raises(Unreachable) as down:
        local_ports(REGISTRY)
    assert "`logctl service registry run -C own --name at-7 --port 7 --topic cust --detach`" in down.value.hint


def test_a_service_that_was_stopped_is_not_known(local_service):
    local_service(REGISTRY, "_schemas", 1, "stopped")
    with pytest.raises(NoService, match="no schema registry is known"):
        local_ports(REGISTRY)


@pytest.mark.parametrize("url", ["host:8083", "ftp://host", "http://", "http://host:x", "http://a b", "http://u:pw@h"])
def test_invalid_urls_are_refused_without_their_password(url):
    with pytest.raises(UsageError) as refusal:
        parse_urls(CONNECT, url)
    assert "pw" not in refusal.value.message


def test_urls_are_tried_in_order_and_the_connection_is_kept():
    with (
        scripted_http(lambda request: (204, b"") if request.method == "DELETE" else (200, [request.body])) as server,
        closing(JsonService("the service", [f"http://127.0.0.1:{free_port()}", f"{server.url}/api"])) as service,
    ):
        assert service.call("PATCH", "/a", Deadline(30), {"b": 1}).document == [{"b": 1}]
        assert service.call("DELETE", "/a", Deadline(30)).document is None
    first, second = server.requests
    assert (first.path, first.client_port) == ("/api/a", second.client_port)


def test_a_change_whose_response_is_lost_is_not_sent_again_but_a_read_is():
    with (
        scripted_http(lambda _: None) as broken,
        scripted_http(lambda _: (404, {"error_code": 40401, "message": "no subject"})) as good,
        closing(JsonService("the service", [broken.url, good.url])) as service,
    ):
        with pytest.raises(DeadlineExceeded, match="whether the request was carried out is unknown"):
            service.call("POST", "/", Deadline(30), {})
        response = service.call("GET", "/", Deadline(30))
    assert (response.ok, response.error_code, response.message) == (False, 40401, "no subject")
    assert [request.method for request in good.requests] == ["GET"]


@pytest.mark.parametrize(
    ("response", "error", "message"),
    [((302, b""), OperationFailed, "redir"), ((200, b"<p>"), OperationFailed, "JSON"), (None, Unreachable, "closed")],
)
def test_responses_of_other_servers_are_errors(response, error, message):
    with scripted_http(lambda _: response) as server, pytest.raises(error, match=message):
        get(CONNECT, services={"connect": server.url})


def test_a_plan_is_refused_for_a_service_at_other_urls():
    plan = plan_from(Plan("pause", services={"connect": "http://a,http://b"}).document(), "plan.json")
    refuse_other_services(plan, Snapshot(services={"connect": "http://b"}), "plan.json")
    with pytest.raises(UsageError, match="was made for the service at http://a,http://b"):
        refuse_other_services(plan, Snapshot(services={"connect": "http://c"}), "plan.json")


def test_a_routed_context_does_not_take_the_service_of_a_local_cluster_with_its_address():
    far = contexts.Context("far", "127.0.0.1:1", address_map={"127.0.0.1:1": f"127.0.0.1:{free_port()}"})
    contexts.update_contexts(lambda _: contexts.Contexts(None, {"far": far}))
    with scripted_http(lambda _: (200, {})) as server, claimed_name("connect", None) as name:
        publish_service(LocalService(name, "connect", "running", os.getpid(), server.url, "own", "127.0.0.1:1"))
        with pytest.raises(Unreachable):
            get(CONNECT, context="far")
    assert not server.requests
