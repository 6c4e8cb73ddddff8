"""The text format and the HTTP endpoint that nodes, services and the exporter share."""

import contextlib
import gzip
import math
import random
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from support.clients.http_status import status_of
from support.clients.scrape import Scrape, get, scrape

from logctl.common.errors import Unreachable, UsageError
from logctl.common.metrics import endpoint as endpoint_module
from logctl.common.metrics.endpoint import MOST_CONNECTIONS, MOST_REQUEST_BYTES, MetricsEndpoint
from logctl.common.metrics.exposition import Buckets, Family, render
from logctl.common.metrics.process import process_families


def one():
    return [Family("one", "gauge", "One.").add(1)]


@contextlib.contextmanager
def serving(collect=one, ready=str, **more):
    endpoint = MetricsEndpoint("127.0.0.1", 0, collect=collect, health=str, ready=ready, **more)
    with contextlib.closing(endpoint):
        endpoint.start()
        yield endpoint


def connect(endpoint):
    return socket.create_connection(("127.0.0.1", endpoint.port), timeout=60)


def exchange(endpoint, request):
    with connect(endpoint) as client, client.makefile("rb") as reader:
        client.sendall(request)
        return reader.read()


def test_any_label_value_is_read_back_as_it_was():
    chance = random.Random(1)
    values = {"".join(chance.choices('a\\"\n{},=# né', k=chance.randint(1, 8))) for _ in range(700)}
    family = Family("x", "gauge", "Two\nlines \\.", ("name",), [((value,), 1) for value in values])
    assert {sample.labels["name"] for sample in Scrape(render([family]).decode()).samples} == values


def test_a_name_that_is_not_utf8_stays_a_series_of_its_own():
    family = Family("x", "gauge", "X.", ("name",)).add(1, "\udc80").add(2, "\udc81")
    assert Scrape(render([family]).decode()).value("x", name="\\udc81") == 2


def test_numbers_are_exact_and_an_unknown_value_is_absent():
    family = Family("x", "gauge", "X.", ("n",)).add(2**63 - 1, 1).add(True, 2).add(math.inf, 3).add(None, 4)
    lines = render([family, Family("y", "gauge", "Y.").add(None)]).decode().splitlines()
    assert lines[2:] == ['x{n="1"} 9223372036854775807', 'x{n="2"} 1', 'x{n="3"} +Inf']


def test_buckets_are_cumulative_and_include_their_bound():
    buckets = Buckets((1.0, 2.0))
    buckets.observe(1.0)
    buckets.observe(3.0, times=2)
    read = Scrape(render([Family("t", "histogram", "T.").add(buckets)]).decode())
    assert [sample.value for sample in read.samples] == [1, 1, 3, 7, 3]


@pytest.mark.parametrize(
    ("text", "line"), [("2.5", "limit 2.5"), *((text, "one 1") for text in ("", "soon", "0", "-1", "nan", "inf"))]
)
def test_the_scraper_s_timeout_reaches_the_collection(text, line):
    with serving(collect_within=lambda timeout_s: [Family("limit", "gauge", "L.").add(timeout_s)]) as endpoint:
        request = f"GET /metrics HTTP/1.1\r\nX-Prometheus-Scrape-Timeout-Seconds: {text}\r\n\r\n"
        assert exchange(endpoint, request.encode()).decode().splitlines()[-1] == line


def test_the_three_paths():
    with serving(process_families, ready=lambda: "still loading") as endpoint:
        assert scrape(endpoint.address).value("process_open_fds") > 3
        assert get(endpoint.address, "/health?x=1") == (200, "ok\n")
        assert get(endpoint.address, "/ready") == (503, "still loading\n")
        assert get(endpoint.address, "/")[0] == 404


@pytest.mark.parametrize(("error", "status"), [(Unreachable("no broker answers"), 503), (KeyError("x"), 500)])
def test_a_failed_collection_fails_only_its_scrape(error, status):
    errors = [error]

    def collect():
        if errors:
            raise errors.pop()
        return one()

    with serving(collect) as endpoint:
        assert [get(endpoint.address)[0] for _ in range(2)] == [status, 200]


@pytest.mark.parametrize(
    ("sent", "status"),
    [
        (b"POST /metrics HTTP/1.1\r\n\r\n", b"405"),
        (b"\x16\x03\x01", b"400"),
        (b"\r\n\r\n", b"400"),
        (b"GET /".ljust(MOST_REQUEST_BYTES + 1, b"a"), b"431"),
    ],
    ids=["post", "tls", "empty", "long"],
)
def test_a_bad_request_is_refused(sent, status):
    with serving() as endpoint:
        assert exchange(endpoint, sent).split()[1] == status


def test_gzip_is_used_on_request_and_head_has_no_body():
    with serving() as endpoint:
        zipped = exchange(endpoint, b"GET /metrics HTTP/1.1\r\nAccept-Encoding: br, gzip\r\n\r\n")
        assert gzip.decompress(zipped.partition(b"\r\n\r\n")[2]) == render(one())
        assert exchange(endpoint, b"GET /metrics HTTP/1.1\r\nAccept-Encoding: gzip;q=0\r\n\r\n").endswith(b"one 1\n")
        assert exchange(endpoint, b"HEAD /metrics HTTP/1.1\r\n\r\n").endswith(b"\r\n\r\n")


def test_silent_clients_block_no_scrape(monkeypatch):
    monkeypatch.setattr(endpoint_module, "CLIENT_TIMEOUT_S", 600)
    with serving() as endpoint, contextlib.ExitStack() as stack:
        silent = [stack.enter_context(connect(endpoint)) for _ in range(MOST_CONNECTIONS)]
        assert scrape(endpoint.address).value("one") == 1
        assert silent[0].recv(1) == b""


def test_a_silent_client_is_closed_after_its_time(monkeypatch):
    monkeypatch.setattr(endpoint_module, "CLIENT_TIMEOUT_S", 0.01)
    with serving() as endpoint:
        assert exchange(endpoint, b"") == b""


def test_concurrent_scrapes_share_a_collection(monkeypatch):
    joined, calls = threading.Semaphore(0), []

    class Watched(endpoint_module.Future):
        def result(self):
            joined.release()
            return super().result()

    def collect():
        calls.append([joined.acquire(timeout=60) for _ in range(2)])
        return one()

    monkeypatch.setattr(endpoint_module, "Future", Watched)
    with serving(collect) as endpoint, ThreadPoolExecutor(3) as pool:
        assert [read.value("one") for read in pool.map(scrape, [endpoint.address] * 3)] == [1, 1, 1]
    assert calls == [[True, True]]


def test_a_taken_port_is_a_usage_error():
    with serving() as endpoint, pytest.raises(UsageError, match=f"{endpoint.address}: Address already in use$"):
        MetricsEndpoint("127.0.0.1", endpoint.port, collect=one, health=str, ready=str)


def test_a_malformed_host_is_not_blamed_on_the_port():
    with pytest.raises(UsageError) as caught:
        MetricsEndpoint("ä..invalid", 0, collect=one, health=str, ready=str)
    assert caught.value.hint == "give the metrics endpoint a host name or IP address of this machine"


def test_with_a_password_only_the_status_of_the_checks_needs_no_login():
    with serving(ready=lambda: "topic payroll is lost", password="sécret") as endpoint:
        url = f"http://{endpoint.address}"
        logins = None, "metrics:", "other:sécret", "metrics:sécret"
        assert [status_of(f"{url}/metrics", login) for login in logins] == [401, 401, 401, 200]
        assert [status_of(f"{url}/{path}") for path in ("health", "ready")] == [200, 503]
        assert b"payroll" not in exchange(endpoint, b"GET /ready HTTP/1.1\r\n\r\n")
