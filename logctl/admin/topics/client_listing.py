"""Who writes a topic, and who may read or write it, as front ends show that."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Annotated, Any, Final, Literal, TypedDict

from logctl.admin.listings.units import rate_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.topics.usage_listing import ago_text

EVERYONE: Final = "User:*"
_WRITERS_SHOWN: Final = 3
_PRINCIPALS_SHOWN: Final = 6


class WritingClient(TypedDict):
    user: str
    client_id: str
    host: str
    bytes_per_s: Annotated[int, "bytes that the client wrote to the topic a second, in about the last ten seconds"]


class WritingProducer(TypedDict):
    producer_id: int
    transactional_id: Annotated[str | None, "null: the producer has none, or this user may not describe it"]
    last_write_ms: Annotated[int | None, "timestamp of the producer's newest record in the topic; null: unknown"]


class TopicWriters(TypedDict):
    clients: Annotated[
        list[WritingClient] | None,
        "the clients that wrote in the last five minutes, busiest first; null: not reported, as by Apache Kafka",
    ]
    producers: Annotated[
        list[WritingProducer], "the idempotent and transactional producers that the leaders remember, newest first"
    ]
    unseen: Annotated[list[str], "the writers, or their names, that these lists lack"]


class PrincipalAccess(TypedDict):
    principal: Annotated[str, "`User:*` stands for every principal that has no entry of its own"]
    hosts: Annotated[list[str], "the addresses and ranges from which access is allowed; `*`: all; empty: denied"]
    except_hosts: Annotated[list[str], "the addresses and ranges among `hosts` from which access is denied"]
    acls: Annotated[list[str], "the topic's ACLs that name the principal and concern the operation"]


class TopicAccess(TypedDict):
    basis: Annotated[
        Literal["acls", "default", "no-authorizer", "unknown"],
        "what decides; default: the topic has no ACL, so allow.everyone.if.no.acl.found does",
    ]
    read: Annotated[list[PrincipalAccess] | None, "who may read, or is denied that, besides super users; null: unknown"]
    write: Annotated[list[PrincipalAccess] | None, "the same for writing"]
    super_users: Annotated[list[str] | None, "the principals that may do everything; null: not reported"]
    doubt: Annotated[str | None, "why access is unknown, or may differ from these lists; null: no doubt"]


class WithClients(TypedDict, total=False):
    writers: Annotated[TopicWriters, "who writes the topic; present together with `usage`"]
    access: Annotated[TopicAccess, "who may read and write the topic; present together with `usage`"]


def client_lines(item: Mapping[str, Any]) -> list[str]:
    """Return the lines about a topic's writers, about what cannot be seen, and about access."""
    unseen = ["readers without a group", *item["writers"]["unseen"]]
    writers = [f"written by {text}" for text in _writer_texts(item["writers"])] or ["written by no known client"]
    return [*writers, *_access_lines(item["access"]), f"not visible: {'; '.join(unseen)}"]


def _writer_texts(writers: TopicWriters) -> Iterator[str]:
    clients = writers["clients"] or []
    for client in clients[:_WRITERS_SHOWN]:
        name = f"client {client['client_id'] or 'without an id'} of user {client['user']}"
        yield f"{name} on {client['host'] or 'several hosts'}: {rate_text(client['bytes_per_s'])}"
    if clients[_WRITERS_SHOWN:]:
        yield counted(len(clients) - _WRITERS_SHOWN, "more client")
    if named := [producer for producer in writers["producers"] if producer["transactional_id"]]:
        names = join_names(dict.fromkeys(producer["transactional_id"] for producer in named), _WRITERS_SHOWN)
        yield f"transactional id {names}{_last_write(named)}"
    if not clients and (others := [producer for producer in writers["producers"] if not producer["transactional_id"]]):
        yield counted(len(others), "unnamed producer") + _last_write(others)


def _last_write(newest_first: Sequence[WritingProducer]) -> str:
    at_ms = newest_first[0]["last_write_ms"]
    return "" if at_ms is None else f": last write {ago_text(at_ms)}"


def _access_lines(access: TopicAccess) -> list[str]:
    if access["read"] is None or access["write"] is None:
        return [f"may read and write: unknown ({access['doubt']})"]
    if access["basis"] == "no-authorizer":
        return ["may read and write: everyone who can connect (the cluster has no authorizer)"]
    if access["basis"] == "default":
        who = "everyone" if access["read"] else _allowed_text([], access["super_users"])
        lines = [f"may read and write: {who} (the topic has no ACL)"]
    else:
        lines = []
        for operation, entries in (("read", access["read"]), ("write", access["write"])):
            lines.append(f"may {operation}: {_allowed_text(entries, access['super_users'])}")
            if denied := [entry["principal"] for entry in entries if not entry["hosts"]]:
                lines.append(f"may not {operation}: {join_names(map(_name, denied), _PRINCIPALS_SHOWN)}")
    return lines + ([f"access may differ: {access['doubt']}"] if access["doubt"] else [])


def _allowed_text(entries: Sequence[PrincipalAccess], super_users: Sequence[str] | None) -> str:
    names = join_names(_allowed(entries), _PRINCIPALS_SHOWN)
    if super_users == []:
        return names or "nobody"
    supers = "super users" + (f" ({join_names(super_users)})" if super_users else "")
    return f"{names}, and {supers}" if names else f"only {supers}"


def _allowed(entries: Sequence[PrincipalAccess]) -> Iterator[str]:
    for entry in entries:
        if entry["hosts"]:
            is_limited = entry["principal"] == EVERYONE and len(entries) > 1
            limits = [f"from {join_names(entry['hosts'])}"] if entry["hosts"] != ["*"] else []
            limits += [f"not from {join_names(entry['except_hosts'])}"] if entry["except_hosts"] else []
            name = "everyone else" if is_limited else _name(entry["principal"])
            yield name + (f" ({'; '.join(limits)})" if limits else "")


def _name(principal: str) -> str:
    return "everyone" if principal == EVERYONE else principal
