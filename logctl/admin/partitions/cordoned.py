"""Finds the brokers that get no new replicas because of a cordon, and names them in a refused placement."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from contextlib import suppress

from logctl.admin.listings.wording import with_noun
from logctl.client.admin.log_dirs import BrokerLogDir, describe_log_dirs
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError

_PLACEMENT_ERRORS = ("INVALID_REPLICATION_FACTOR", "INVALID_REPLICA_ASSIGNMENT")


def cordoned_brokers(log_dirs: Iterable[BrokerLogDir]) -> set[int]:
    """Return the brokers whose working log directories are all cordoned."""
    working = [log_dir for log_dir in log_dirs if log_dir.failure is None]
    return {log_dir.broker for log_dir in working} - {log_dir.broker for log_dir in working if not log_dir.cordoned}


def cordon_sentence(brokers: Collection[int]) -> str:
    """Return what the cordon of these brokers means, and how to lift it."""
    state = "is cordoned and gets" if len(brokers) == 1 else "are cordoned and get"
    return f"{with_noun('broker', sorted(brokers))} {state} no new replicas; {lifting_advice(min(brokers))}"


def lifting_advice(broker: int) -> str:
    return f"{Command(t'config unset --broker {broker} cordoned.log.dirs')} lifts the cordon of broker {broker}"


def explain_placement(errors: Iterable[LogctlError | None], cluster: Cluster, deadline: Deadline) -> None:
    """Name the cordoned brokers in the hint of each refused placement of replicas."""
    if refused := [error for error in errors if error and error.kafka_name in _PLACEMENT_ERRORS]:
        with suppress(LogctlError):  # the refusal matters more than its explanation
            found = describe_log_dirs(cluster, deadline.at_most(deadline.left_s / 3), topics={}).found
            if brokers := cordoned_brokers(found):
                for error in refused:
                    error.hint = "; ".join(filter(None, (cordon_sentence(brokers), error.hint)))
