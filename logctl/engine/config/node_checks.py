"""Whether the roles, voters and listeners of a node fit together. Each check raises UsageError."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.common.errors import UsageError
from logctl.engine.config.addresses import ADVERTISED, EVERYWHERE, SEEDS, VOTERS
from logctl.engine.listeners import settings as listener_settings
from logctl.security.exposure import is_loopback

if TYPE_CHECKING:
    from logctl.engine.config.settings import Settings


def check_roles(settings: Settings) -> None:
    place = settings.place("process.roles")
    if not settings.is_broker and (settings.listeners or not settings.controller_listeners):
        raise UsageError(
            f"{place}: a node without the broker role may have only the listeners in controller.listener.names",
            "set listeners=CONTROLLER://HOST:9093 and controller.listener.names=CONTROLLER",
        )
    if settings.is_controller:
        return
    if not settings.voters and not settings.seeds:
        raise UsageError(
            f"{place}: this node is not a controller, and no address of the controller quorum is set",
            f"set the controllers' addresses: {SEEDS}=HOST:PORT,HOST:PORT",
        )


def check_voters(settings: Settings) -> None:
    voters, place = settings.voters, settings.place(VOTERS)
    ids = [voter.node_id for voter in voters]
    if voters and settings.is_controller and settings.node_id not in ids:
        raise UsageError(
            f"{place}: this node ({settings.node_id}) is not among the voters of the controller quorum",
            "add this node to controller.quorum.voters",
        )
    if not settings.is_controller and settings.node_id in ids:
        raise UsageError(
            f"{place}: this node ({settings.node_id}) is a voter, but lacks the controller role",
            "set process.roles=broker,controller",
        )
    if len(set(ids)) < len(ids):
        raise UsageError(f"{place}: a node is named twice as a voter", "list each voter once, as ID@HOST:PORT")
    if settings.is_controller and not settings.controller_listeners and (len(voters) > 1 or settings.joins):
        others = f"there are {len(voters)} voters" if voters else "the quorum has other members"
        raise UsageError(
            f"{place if voters else settings.place(SEEDS)}: {others}, but this node has no controller listener",
            "name a listener in controller.listener.names and give its address in `listeners`",
        )


def check_listeners(settings: Settings) -> None:
    if settings.is_broker and not settings.listeners:
        raise UsageError(
            f"{settings.place('listeners')}: a broker needs a listener for clients, but has only controller listeners",
            "add a client listener to `listeners`, for example PLAINTEXT://127.0.0.1:9092",
        )
    for one in (*settings.listeners, *settings.controller_listeners):
        listener_settings.check(settings, one, settings.place("listeners"))
        if not is_loopback(one.host) and (way := listener_settings.way_to_require_a_login(settings, one)):
            where = f"listener {one.name} at {one.address}"
            settings.remarks.append(f"{where} is open to other machines without a login; to require a login, set {way}")
    _check_advertised(settings)


def _check_advertised(settings: Settings) -> None:
    for one in (*settings.advertised, *settings.advertised_controllers):
        if one.host in EVERYWHERE:
            raise UsageError(
                f"{settings.place(ADVERTISED if ADVERTISED in settings.given else 'listeners')}: listener {one.name} "
                f"cannot advertise {one.address}, because clients cannot connect to a wildcard address",
                f"set this machine's address with {ADVERTISED}={one.name}://HOST:{one.port}, or set "
                f"listeners={one.name}://:{one.port} to advertise its host name",
            )
