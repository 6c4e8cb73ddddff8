"""Histories of requests to a schema registry, and the answers of Confluent's server to them.

    PYTHONPATH=tests python tests/support/generators/registry_history.py URL [SEEDS]

records the answers of an empty registry at URL, which needs `mode.mutability=true`. A line of the file is
[history, method, path, body, answer]. Each history has its own subjects, record names and ids, so each replays alone.

Other seeds meet two faults of Confluent 8.1.5. It accepts a reference to a soft-deleted version while the referring
schema is in its cache, and it forgets a referrer when another version with the referrer's id is deleted permanently.
"""

from __future__ import annotations

import json
import random
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import quote

from support.clusters.registry import RegistryClient, Reply

RECORDED = Path(__file__).parents[2] / "unit" / "services" / "registry" / "confluent_history.jsonl"
ALIGNING = "only for logctl"
"""In place of an answer: the request deletes a soft-deleted version that Confluent has deleted by itself."""
METADATA = (
    {"properties": {"owner": "a"}},
    {"properties": {"owner": "a"}, "tags": {}, "sensitive": []},
    {"properties": {"owner": "b", "tier": 1}},
    {"properties": {"owner": "b", "tier": "1"}, "tags": None},
    {"tags": {"R.a": ["PII", "KEY"]}},
    {"tags": {"R.a": ["KEY", "PII"]}},
)

Request = tuple[str, str] | tuple[str, str, Any]


def comparable(method: str, path: str, reply: Reply) -> Any:
    """Returns the answer without the differences that the reference lists, and without the wording of messages."""
    if reply.status != 200:
        code = reply.body.get("error_code") if isinstance(reply.body, dict) else None
        return f"{reply.status} {409 if code == 40901 else code}"
    route, body = path.partition("?")[0], reply.body
    if method == "POST" and route.startswith("/subjects/") and route.endswith("/versions"):
        return {name: body.get(name) for name in ("id", "version", "guid")}
    if (route.startswith("/schemas/ids/") and route.endswith(("/subjects", "/versions"))) or route == "/schemas/types":
        body = sorted(body, key=str)
    if route.startswith("/schemas/ids/") and route.count("/") == 3:
        body = {name: value for name, value in body.items() if name not in ("subject", "version", "deleted")}
    if method == "POST":  # Confluent's lookup does not always mark a soft-deleted version
        body = {**body, "deleted": False}
    return [_fields(item) for item in body] if isinstance(body, list) else _fields(body)


def _fields(body: Any) -> Any:
    if not isinstance(body, dict):
        return body
    defaults = {"ts": body.get("ts"), "deleted": False, "schemaType": "AVRO"}
    kept = {name: value for name, value in body.items() if name not in defaults or value != defaults[name]}
    return {**kept, "messages": bool(body["messages"])} if "messages" in body else kept


def record_of(name: str, **types: str) -> dict[str, str]:
    fields = [
        {"name": field, "type": kind, **({"default": 0} if kind == "int" else {})} for field, kind in types.items()
    ]
    return {"schema": json.dumps({"type": "record", "name": name, "fields": fields}, separators=(",", ":"))}


def first_id(prefix: str, schema_id: int) -> Iterator[Request]:
    yield "PUT", f"/mode/{prefix}-first", {"mode": "IMPORT"}
    yield (
        "POST",
        f"/subjects/{prefix}-first/versions",
        {**record_of(f"First{schema_id}"), "id": schema_id, "version": 3},
    )


def random_requests(prefix: str, base_id: int, chance: random.Random, count: int) -> Iterator[Request]:
    """Subject `a` has types that `b` and `c` refer to, and each version of `m` has metadata."""
    for step in range(count):
        letter = chance.choice("aabbcm")
        subject, number = f"{prefix}{letter}", chance.choice((1, 1, 2, 2, 3, 4, "latest"))
        path, schema_id = f"/subjects/{subject}", base_id + chance.randint(1, 8)
        deleted = chance.choice(("", "?deleted=true"))
        body: dict[str, Any] = record_of(
            f"{prefix}{'A' if letter == 'a' else 'R'}", **{chance.choice("xyz"): chance.choice(("int", "int", "long"))}
        )
        if letter in "bc" and chance.random() < 0.6:
            body = record_of(f"{prefix}R", part=f"{prefix}A")
            body["references"] = [{"name": f"{prefix}A", "subject": f"{prefix}a", "version": chance.choice((1, 2, -1))}]
        if letter == "m":
            body["metadata"] = chance.choice(METADATA)
        listing = chance.choice(("deleted=true", "deletedOnly=true", "offset=1&limit=1", "limit=0", "latestOnly=true"))
        imported = {**record_of(f"{prefix}I", **{f"f{step}": "int"}), "id": base_id + 20 + step}
        choices: list[tuple[int, Request]] = [
            (24, ("POST", f"{path}/versions", body)),
            (5, ("POST", f"{path}{deleted}", body)),
            (3, ("POST", f"/compatibility{path}/versions{chance.choice(('', f'/{number}', '?verbose=true'))}", body)),
            (6, ("DELETE", f"{path}/versions/{number}")),
            (5, ("DELETE", f"{path}/versions/{chance.randint(1, 3)}?permanent=true")),
            (4, ("DELETE", path)),
            (4, ("DELETE", f"{path}?permanent=true")),
            (3, ("GET", f"{path}/versions/{number}{deleted}")),
            (3, ("GET", f"/subjects/{prefix}a/versions/{number}/referencedby{deleted}")),
            (3, ("GET", f"{path}/versions?{chance.choice((listing, 'deletedAsNegative=true'))}")),
            (2, ("GET", f"/subjects?subjectPrefix={prefix}&{listing}")),
            (1, ("GET", f"/schemas?subjectPrefix={subject}&{listing}")),
            (1, ("GET", f"/subjects/{prefix}m/metadata?key=owner&value={chance.choice('ab')}")),
            (3, ("GET", f"/schemas/ids/{schema_id}{chance.choice(('', '/subjects', '/subjects?deleted=true'))}")),
            (3, ("PUT", f"/config/{subject}", {"compatibility": chance.choice(("NONE", "NONE", "FULL_TRANSITIVE"))})),
            (
                3,
                (
                    "GET",
                    f"/{chance.choice(('config', 'mode'))}/{subject}{chance.choice(('', '?defaultToGlobal=true'))}",
                ),
            ),
            (1, ("DELETE", f"/config/{subject}")),
            (1, ("PUT", f"/mode/{subject}?force=true", {"mode": chance.choice(("READONLY", "READWRITE", "IMPORT"))})),
            (3, ("DELETE", f"/mode/{subject}")),
            (1, ("POST", f"/subjects/{prefix}-first/versions", imported)),
        ]
        yield chance.choices([request for _, request in choices], [weight for weight, _ in choices])[0]


def references() -> Iterator[Request]:
    money, pay = record_of("Money", units="long"), record_of("Pay", amount="Money")
    pay = {**pay, "references": [{"name": "Money", "subject": "cash", "version": -1}]}
    yield "PUT", "/config/till", {"compatibility": "FULL_TRANSITIVE"}
    yield "PUT", "/mode/till", {"mode": "READWRITE"}
    yield "POST", "/subjects/cash/versions", money
    yield "POST", "/subjects/till/versions", pay
    yield "GET", "/subjects/till/versions/1?name=Money&subject=cash&version=1"
    yield "GET", "/subjects/till/versions/1?format=resolved"
    for path in ("cash", "till", "cash", "cash?permanent=true", "cash/versions/1?permanent=true"):
        yield "DELETE", f"/subjects/{path}"
    for query in ("", "?deleted=true"):
        yield "GET", f"/subjects/cash/versions/1/referencedby{query}"
        yield "GET", f"/subjects/cash/versions/latest{query}"
    yield "POST", "/subjects/other/versions", pay
    for path in ("till", "till?permanent=true", "cash?permanent=true"):
        yield "DELETE", f"/subjects/{path}"
        yield "GET", "/config/till"
        yield "GET", "/mode/till"


def metadata() -> Iterator[Request]:
    path, first, second = "/subjects/meta/versions", record_of("Meta", a="int"), record_of("Meta", b="int")
    yield "POST", path, {"metadata": METADATA[0]}
    yield "POST", path, first
    for value in (*METADATA, {}, {"tags": {}}, METADATA[0]):
        yield "POST", path, {"metadata": value}
    yield "POST", path, {}
    yield "POST", "/subjects/meta", {"metadata": METADATA[0]}
    yield "POST", f"/compatibility{path}", {"metadata": METADATA[0]}
    yield "POST", path, {**first, "metadata": {"properties": {"größe": "1"}}}
    for body in (second, {**second, "version": 9}, {**second, "version": 8}):
        yield "POST", path, body
        yield "GET", f"{path}/latest"
    for body in (second, first):
        yield "POST", path, {**body, "version": -1, "metadata": {"properties": {"größe": "1"}}}
    yield "POST", "/subjects/meta", {**first, "metadata": {"properties": {"größe": "1", "confluent:version": "9"}}}
    for number in ("0", "11", "20"):
        yield "POST", path, {**second, "metadata": {"properties": {"confluent:version": number, "n": number}}}
        yield "GET", f"{path}/latest"
    yield "GET", "/subjects/meta/metadata?key=owner&value=b&key=tier&value=1"
    yield "GET", "/subjects/meta/metadata"


def names() -> Iterator[Request]:
    for name in (
        "n/a.proto",
        "n a+b",
        "n%2F",
        "nä€😀",
        "n:a",
        "n*",
        "n;x=1",
        "n" * 300,
        ":.:n",
        "__GLOBAL",
    ):
        path = f"/subjects/{quote(name, safe='')}"
        yield "POST", f"{path}/versions", {"schema": '{"type":"fixed","name":"N","size":1}'}
        if name != "__GLOBAL":
            yield "GET", f"{path}/versions/"
    yield "GET", "/subjects?subjectPrefix=n"
    yield "GET", "/subjects?subjectPrefix=:*:n%20"


def arguments(base_id: int) -> Iterator[Request]:
    path, body, by_id = "/subjects/args/versions", record_of("Args", a="int"), f"/schemas/ids/{base_id + 1}"
    yield (
        "POST",
        f"{path}?x=1",
        {**body, "x": 1, "subject": "other", "guid": "x", "deleted": True, "id": -1, "version": 0},
    )
    yield (
        "POST",
        "/subjects/args-json/versions",
        {"schemaType": "JSON", "schema": '{"title": "Args", "type": "object"}'},
    )
    for query in ("x=1", "subject=args", "subject=none", "format=x", "format=resolved", "referenceFormat=qualified"):
        yield "GET", f"{by_id}?{query}"
    for tail in ("?fetchMaxId=true", "/schema", "/versions", "/subjects?deletedOnly=true"):
        yield "GET", by_id + tail
    for tail in ("0", "-1", "-2", "x", "LATEST", "2147483648", "1/schema", "1?format=serialized"):
        yield "GET", f"{path}/{tail}"
    for tail in ("ids/0", "ids/-1", "guids/x", f"guids/{'0' * 32}/ids", "types"):
        yield "GET", f"/schemas/{tail}"
    yield "GET", "/schemas?subjectPrefix=args&aliases=true&ruleType=CEL"
    yield "GET", "/contexts"
    for tail in ("", "?verbose=true", "/1?verbose=true", "/7"):
        yield "POST", f"/compatibility{path}{tail}", {"schema": "{"}
    for invalid in ({"schema": "{"}, {**body, "schemaType": "XML"}, {**record_of("Args", b="int"), "id": 7}):
        yield "POST", path, invalid
        yield "POST", "/subjects/args", invalid
    for config in ({"compatibility": "full", "x": 1}, {"normalize": True}, {"normalize": None}, {"compatibility": "x"}):
        yield "PUT", "/config/args", config
        yield "GET", "/config/args"
    for mode in ("READONLY", "IMPORT", "x", None):
        yield "PUT", "/mode/args", {"mode": mode}
        yield "GET", "/mode/args"
    for setting, value in (("config", {"compatibility": "NONE"}), ("mode", {"mode": "READONLY"})):
        yield "PUT", "/mode/args", {"mode": "READWRITE"}
        yield "PUT", f"/{setting}", value
        yield "GET", f"/{setting}/none?defaultToGlobal=true"
        yield "DELETE", f"/{setting}?recursive=true"
        yield "GET", f"/{setting}"
        yield "GET", "/mode/args"


def imports(base_id: int) -> Iterator[Request]:
    path, first, second = "/subjects/imp/versions", record_of("Imp", a="long"), record_of("Imp", b="long")
    yield "PUT", "/mode/imp", {"mode": "IMPORT"}
    yield "POST", path, first
    for body, offset, number in ((first, 5, 2), (first, 5, 2), (second, 5, 3), (second, 3, 7), (second, 9, 8)):
        yield "POST", path, {**body, "id": base_id + offset, "version": number}
    yield "DELETE", f"{path}/2"
    yield "POST", path, {**first, "id": base_id + 5, "version": 2}
    yield "DELETE", "/mode/imp"
    yield "POST", path, record_of("Imp", c="int")
    yield "GET", "/schemas?subjectPrefix=imp&deleted=true"


def histories(seeds: int) -> Iterator[tuple[str, list[Request]]]:
    named = {"references": references(), "metadata": metadata(), "names": names()}
    named |= {"arguments": arguments(4000), "imports": imports(5000)}
    for seed in range(seeds):
        named[f"s{seed}_"] = random_requests(f"s{seed}_", (6 + seed) * 1000, random.Random(seed), 150)
    for number, (name, requests) in enumerate(named.items(), 1):
        yield name, [*first_id(name, number * 1000), *requests]


def recorded(registry: RegistryClient, name: str, requests: list[Request]) -> Iterator[list[Any]]:
    """The first version of a history that is not random is also fetched by its guid."""
    guid_asked = name.endswith("_")
    for method, path, *body in requests:
        is_registration = method == "POST" and path.startswith("/subjects/") and path.endswith("/versions")
        before = registry.send("GET", f"{path}?deletedOnly=true").body if is_registration else None
        answer = comparable(method, path, registry.send(method, path, *body))
        yield [name, method, path, body[0] if body else None, answer]
        if isinstance(before, list) and before:
            for number in sorted(set(before) - set(registry.get(f"{path}?deleted=true"))):
                yield [name, "DELETE", f"{path}/{number}?permanent=true", None, ALIGNING]
        if is_registration and isinstance(answer, dict) and not guid_asked:
            guid_asked = True
            for by_guid in (f"/schemas/guids/{answer['guid']}", f"/schemas/guids/{answer['guid']}/ids"):
                yield [name, "GET", by_guid, None, comparable("GET", by_guid, registry.send("GET", by_guid))]


def main(url: str, seeds: str = "4") -> None:
    lines = [line for history in histories(int(seeds)) for line in recorded(RegistryClient(url), *history)]
    texts = [json.dumps(line, separators=(",", ":"), ensure_ascii=False) + "\n" for line in lines]
    RECORDED.write_text("".join(texts), encoding="utf-8")


if __name__ == "__main__":
    main(*sys.argv[1:])
