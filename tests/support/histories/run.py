"""Runs scripted histories on a node, several at a time, and returns their transcripts."""

from __future__ import annotations

import traceback
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from functools import partial

from support.clients.transaction_requests import RawProducer
from support.clusters.engines import Node
from support.histories.script import NODE_WIDE, History, Peer, Script
from support.histories.share_client import ShareMember, started_group, stored_state

from logctl.wire.messages.find_coordinator import FindCoordinatorRequest
from logctl.wire.messages.list_groups import ListGroupsRequest

STOPPED = "stopped: "
_THREADS = 8


def transcripts(node: Node, histories: Mapping[str, History], run_id: str = "") -> dict[str, list[str]]:
    """Return each history's lines. The last line of a history that raised an exception starts with STOPPED."""
    with _prepared(node, run_id) as peer:

        def run(name: str) -> list[str]:
            with closing(Script(peer, name.replace("_", "-") + run_id)) as script:
                try:
                    histories[name](script)
                except Exception:
                    script.lines.append(STOPPED + traceback.format_exc())
                return script.lines

        names = [name for name in histories if name not in NODE_WIDE]
        with ThreadPoolExecutor(_THREADS) as pool:
            lines = dict(zip(names, pool.map(run, names), strict=True))
        return lines | {name: run(name) for name in NODE_WIDE if name in histories}


@contextmanager
def _prepared(node: Node, run_id: str) -> Iterator[Peer]:
    """Yield the node when its three coordinators answer."""
    peer = Peer(node)
    with closing(Script(peer, f"settle{run_id}")) as script:
        script.create_topic("t")
        for key_type, key in enumerate(["g", "p", "g:AAAAAAAAAAAAAAAAAAAAAQ:0"]):
            find = partial(script.client.ask, FindCoordinatorRequest(key_type=key_type, coordinator_keys=[key]), 6)
            script.until(find, lambda response: not response.coordinators[0].error_code)
        script.apply_metadata()
        script.until(lambda: script.client.ask(ListGroupsRequest(), 5), lambda response: not response.error_code)
        script.until(RawProducer(script.client.ask, script.name("p"), "").init, lambda outcome: outcome.error == "NONE")
        script.until(lambda: stored_state(script), lambda text: "COORDINATOR" not in text)
        script.configure({"share.auto.offset.reset": "earliest"})
        peer.settle = partial(_settle, started_group(script)[0])
        yield peer


def _settle(member: ShareMember) -> None:
    """Wait until the leader has the answers to the reads and writes of share state that it has begun.

    Some are not awaited by any response, such as the release after a session's end. The leader's requests to the one
    state partition are sent in rounds, so they are answered before the second of two later writes.
    """
    with member.script.peer.lock, member.script.unrecorded():
        for _ in range(2):
            member.script.produce(1)
            member.script.until(lambda: member.fetch(share_session_epoch=0, wait=True), bool)
            member.finish("accept")
