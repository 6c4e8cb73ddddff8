"""Snapshots of four brokers, and throttle claims, for plans of reassignments."""

from logctl.admin.changes.guard import GuardInputs, decide
from logctl.admin.changes.snapshot import Partition, Snapshot, Topic
from logctl.admin.moves.facts import DISKS
from logctl.admin.moves.leftovers import CLAIMS, UNCLAIMED
from logctl.admin.moves.owned_throttles import ThrottleClaim
from logctl.admin.moves.reassignments import MOVES
from logctl.admin.moves.step_check import check_cancellations, check_moves
from logctl.admin.moves.throttles import LOG_DIR_RATE, RATES, REPLICAS
from logctl.admin.runner import refuse
from logctl.client.admin.configs import Entity
from logctl.client.connection.link import Address
from logctl.client.routing import ClusterBroker

A0, A1, B0 = ("a", 0), ("a", 1), ("b", 0)
TWO_TO_THREE = {"adding": [3], "removing": [2]}


def snapshot(replicas=(1, 2), *, isr=(1, 2), moving=(), down=(), claims=(), **facts):
    """`replicas` and `isr` are those of a:0; a:1 and b:0 are on brokers 1 and 2. `moving` go from broker 2 to 3."""
    first, sound = Partition(0, isr[0] if isr else None, 0, replicas, isr, ()), Partition(0, 1, 0, (1, 2), (1, 2), ())
    topics = {"a": Topic("a", b"", False, (first, sound._replace(number=1))), "b": Topic("b", b"", False, (sound,))}
    brokers = {
        node: ClusterBroker(node, Address(f"host{node}", 9092), None) for node in (1, 2, 3, 4) if node not in down
    }
    settings = {Entity("broker", str(node)): dict.fromkeys((*RATES, LOG_DIR_RATE)) for node in brokers}
    settings |= {Entity("topic", name): dict.fromkeys(REPLICAS) for name in topics}
    states = {MOVES: dict.fromkeys(moving, TWO_TO_THREE), CLAIMS: {"claims": claims}, UNCLAIMED: {"settings": settings}}
    return Snapshot("here", brokers, topics, states=states | {DISKS: facts})


def claim(plan_id="", partition=0, brokers="12", **fields):
    """Return a throttle of 900 B/s for a partition of topic a, where there was no throttle before."""
    rates, lists = {broker: dict.fromkeys(RATES) for broker in brokers}, {"a": dict.fromkeys(REPLICAS)}
    return ThrottleClaim(900, {"a": [partition]}, rates, lists, plan_id=plan_id)._replace(**fields)


def decided(plan):
    """Return the plan. Raises HarmRefused if -y alone would not carry it out."""
    refuse(decide(plan, GuardInputs(yes=True)))
    return plan


def warned_kinds(plan):
    return [entry.kind for entry in plan.consequences if entry.severity]


def gated(plan, seen):
    """Return the plan after its gates on the cluster `seen`. Raises HarmRefused for a gate that is not allowed."""
    return decided(check_cancellations(check_moves(plan, None, lambda _: seen), None, lambda _: seen))
