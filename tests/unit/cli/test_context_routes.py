"""The route of a context: its options, its fields in the file, and connections through an HTTP proxy."""

from __future__ import annotations

import random
import select
import socket
import threading
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from support.command_runner import run_command
from support.fakes.scripted_http import scripted_http
from support.ports import free_port
from support.shared.cli_context import cluster, home

from logctl.admin.contexts.contexts import Context, path
from logctl.admin.contexts.routes import open_route, with_route
from logctl.admin.contexts.target import refuse_to_ask
from logctl.common.errors import UsageError
from logctl.security.http_json import basic_authorization

__all__ = ["cluster", "home"]


def logctl(line, code=0):
    result = run_command(*line.split())
    assert result.code == code, result.err
    return result


class ConnectHandler(BaseHTTPRequestHandler):
    """An HTTP proxy with a login, for which every host name means this machine."""

    def do_CONNECT(self):
        if self.headers["Proxy-Authorization"] != basic_authorization("ann:canary")["Authorization"]:
            self.send_error(407)
            return
        self.server.asked.append(self.path)
        with socket.create_connection(("127.0.0.1", int(self.path.rpartition(":")[2]))) as far, suppress(OSError):
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            peers = {far: self.connection, self.connection: far}
            while data := (source := select.select(list(peers), [], [])[0][0]).recv(65536):
                peers[source].sendall(data)

    def log_message(self, *_):
        pass


@pytest.fixture
def proxy(monkeypatch):
    monkeypatch.setenv("PROXY_PASSWORD", "canary")
    with ThreadingHTTPServer(("127.0.0.1", 0), ConnectHandler) as server:
        server.asked = []
        server.options = f"--proxy http://ann@127.0.0.1:{server.server_port} --proxy-password env:PROXY_PASSWORD"
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


def test_the_proxy_resolves_names_and_carries_every_connection(proxy, cluster, monkeypatch):
    bootstrap = cluster.bootstrap.split(",")[0].replace("127.0.0.1", "kafka.invalid")
    logctl(f"context add far -b {bootstrap} {proxy.options} --use")
    [tested] = logctl("context test -o json").json["contexts"]
    assert set(proxy.asked) == {bootstrap, *(broker["address"] for broker in tested["broker_tests"])}
    monkeypatch.setenv("PROXY_PASSWORD", "wrong")
    assert "refuses the login" in logctl("topic list", 7).err


def test_a_registry_takes_the_route_unless_a_flag_names_this_machine(proxy):
    with scripted_http(lambda request: (200, [])) as registry:
        url = registry.url.replace("127.0.0.1", "registry.invalid")
        logctl(f"context add far -X schema.registry.url={url} {proxy.options} --use")
        logctl(f"schema list --registry {registry.url}")
        assert proxy.asked == []
        logctl("schema list")
    assert set(proxy.asked) == {url.removeprefix("http://")}


@pytest.mark.parametrize("option", ["--proxy socks5://", "--proxy http://", "--ssh "])
def test_a_tunnel_that_is_down_is_not_bypassed(cluster, option, monkeypatch):
    monkeypatch.setenv("PATH", "")  # without ssh, no process starts
    logctl(f"context add far -b {cluster.bootstrap} {option}127.0.0.1:{free_port()} --use")
    assert "connection refused" in logctl("topic list", 7).err
    assert not any(broker.asked for broker in cluster.brokers.values())


def test_a_java_worker_is_refused(cluster):
    logctl(f"context add far -b {cluster.bootstrap} --map-address kafka=localhost --use")
    assert "Java clients cannot use the route of context far" in logctl("service connect run", 2).err


@pytest.mark.parametrize(
    ("options", "complaint"),
    [
        ("--ssh a --proxy socks5://b", "both an SSH tunnel and a proxy"),
        ("--ssh a:99999", "SSH host is not valid"),
        ("--ssh ann:canary@a", "SSH host is not valid"),
        ("--proxy localhost:1080", "proxy URL is not valid"),
        ("--proxy https://ann:canary@b", "proxy URL is not valid"),
        ("--proxy http://ann:canary@b", "must not contain a password"),
        ("--proxy http://ann@b --proxy-password canary", "takes the source of the password"),
        ("--proxy-password env:A", "needs a proxy URL with a user"),
        ("--map-address kafka:9092", "not a valid address mapping"),
        ("--map-address kafka:9092=19092", "not a valid address mapping"),
        ("--map-address kafka:1=a:1 --map-address KAFKA:1=b:1", "mapped twice"),
    ],
)
def test_a_wrong_route_is_refused_without_showing_a_password(options, complaint):
    error = logctl(f"context add far -b kafka:9092 {options}", 2).err
    assert complaint in error
    assert "canary" not in error
    assert not path().exists()


def test_a_route_is_not_lost_in_silence():
    logctl("context add far -b kafka:9092 --ssh ops@bastion")
    assert logctl("context show far -o json").json["contexts"][0]["route"] == "--ssh ops@bastion"
    text = path().read_text()
    assert "to keep its route, add --ssh ops@bastion" in logctl("context add far -b kafka:9092 --replace").err
    path().write_text(text.replace("ops@bastion", ""))
    assert "far.ssh is empty" in logctl("topic list -C far", 2).err


def test_a_mapping_with_ports_wins_over_that_of_the_host():
    context = with_route(Context("far"), None, None, None, ["Kafka=localhost", "SSL://kafka:9093=[::1]:19093"])
    route = open_route(context, refuse_to_ask, 1)
    assert route.destination("KAFKA", 9092) == ("localhost", 9092)
    assert route.destination("kafka", 9093) == ("::1", 19093)
    assert route.destination("other", 9093) == ("other", 9093)


def test_any_text_is_a_route_or_a_usage_error():
    dice, accepted = random.Random(1), 0
    pieces = ["a", "http://", "socks5://", ":", "=", "@", "[", "]", "::1", "22", "0", ",", " ", "\u0663", "/", "\0"]
    for _ in range(2000):
        text = "".join(dice.choices(pieces, k=dice.randint(0, 5)))
        for ssh, proxy, mappings in ((text, None, []), (None, text, []), (None, None, [text])):
            with suppress(UsageError):
                assert with_route(Context("far"), ssh, proxy, None, mappings).route_options
                accepted += 1
    assert accepted > 20
