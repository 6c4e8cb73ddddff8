"""Models of pagers on loopback, which track alerts by the field that each service uses as an alert's identity."""

from __future__ import annotations

import json
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple
from urllib.parse import parse_qs, urlsplit

from requests.adapters import HTTPAdapter


class PagerModel(NamedTuple):
    """`key`, `closing` and `rank` name fields of the request. `ranks`: of a warning and of a critical problem.
    `merges`: a message with the key of an open alert updates that alert."""

    url: str
    key: str = ""
    closing: tuple[str, str] = ("", "")
    rank: str = ""
    ranks: tuple[str, ...] = ()
    merges: bool = True


_UUID = "11111111-2222-3333-4444-555555555555"
_P, _WORDS, _RESOLVED = ("P3", "P1"), ("warning", "critical"), ("status", "resolved")
PAGERS = {
    "amonit": PagerModel("amonit://abcdefghijklmnop@team", "alias", ("action", "resolve"), "priority", _P),
    "betterstack": PagerModel("betterstack://token", merges=False),
    "firehydrant": PagerModel(
        f"firehydrant://{'a' * 32}", "idempotency_key", ("status", "CLOSED"), "level", ("WARN", "ERROR")
    ),
    "goalert": PagerModel(f"goalert://127.0.0.1/{_UUID}", "dedup", ("action", "close")),
    "ilert": PagerModel(f"ilert://il1api{'a' * 32}", "alertKey", ("eventType", "RESOLVE"), "priority", ("LOW", "HIGH")),
    "incidentio": PagerModel(f"incidentio://{'A' * 26}/token", "deduplication_key", _RESOLVED, "severity", _WORDS),
    "jira": PagerModel("jira://api", "alias", rank="priority", ranks=_P),
    "opsgenie": PagerModel("opsgenie://api", "alias", rank="priority", ranks=_P),
    "opsimate": PagerModel("opsimate://key@127.0.0.1", "id", _RESOLVED, "severity", _WORDS),
    "pagerduty": PagerModel("pagerduty://key@api", "dedup_key", ("event_action", "resolve"), "severity", _WORDS),
    "pagertree": PagerModel(
        "pagertree://int_abcdefghij", "id", ("event_type", "resolve"), "urgency", ("medium", "critical")
    ),
    "signl4": PagerModel("signl4://secret?status=new", "X-S4-ExternalID", ("X-S4-Status", "resolved"), merges=False),
    "spike": PagerModel(f"spike://{'a' * 32}", merges=False),
    "splunk": PagerModel(
        "splunk://route@api", "entity_id", ("message_type", "RECOVERY"), "message_type", ("WARNING", "CRITICAL")
    ),
    "squadcast": PagerModel(f"squadcast://{'a' * 40}", "event_id", ("status", "resolve"), "priority", _P, False),
    "teampager": PagerModel("teampager://1234567890/tpwh_abc", "dedupKey", _RESOLVED),
    "xmatters": PagerModel(f"xmatters://key@team/{_UUID}", merges=False),
}


class _Service(BaseHTTPRequestHandler):
    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        fields = {**body, **body.get("payload", {}), **body.get("metadata", {})}
        self.server.requests.append(fields)
        self._apply(fields)
        answer = json.dumps({"requestId": f"request{len(self.server.requests)}"}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    do_PUT = do_POST  # noqa: N815 - the name that http.server calls

    def _apply(self, fields):
        """Like Opsgenie, accept a request for a missing alert, and keep the priority of an alert that is repeated."""
        model, alerts, address = self.server.model, self.server.alerts, urlsplit(self.path)
        *_, name, change = address.path.split("/")
        is_change = change in ("close", "priority")
        if is_change and parse_qs(address.query).get("identifierType") != ["alias"]:
            return
        key, rank = name if is_change else fields.get(model.key), fields.get(model.rank)
        found = [alert for alert in alerts if key and alert["key"] == key and alert["is_open"]]
        if change == "close" or fields.get(model.closing[0]) == model.closing[1]:
            for alert in found:
                alert["is_open"] = False
        elif found and model.merges:
            if is_change or address.path.rpartition("/v2/")[2] != "alerts":
                found[0]["rank"] = rank
        elif not is_change:
            alerts.append({"key": key, "rank": rank, "is_open": True})

    def log_message(self, *arguments):
        pass


@contextmanager
def pager_service(model, monkeypatch):
    """Yield a server with `alerts` and `requests`. Every request of `requests` goes there, whatever its host."""
    send = HTTPAdapter.send

    def redirected(adapter, request, **options):
        request.url = f"http://127.0.0.1:{server.server_port}{request.path_url}"
        return send(adapter, request, timeout=170, proxies={})

    with ThreadingHTTPServer(("127.0.0.1", 0), _Service) as server:
        server.model, server.alerts, server.requests = model, [], []
        monkeypatch.setattr(HTTPAdapter, "send", redirected)
        monkeypatch.setattr("apprise.URLBase.throttle", lambda *_, **__: None)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
