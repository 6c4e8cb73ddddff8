"""RegisterControllerRecord: a controller came, or came again (metadata log, KIP-919)."""

from __future__ import annotations

from logctl.wire.messages.broker_registration import Feature, Listener
from logctl.wire.schema import BOOL, INT32, UUID, Message, array, field


class RegisterControllerRecord(Message, api_key=27, versions="0", flexible="0+"):
    controller_id: int = field(INT32, "0+")  # controller
    incarnation_id: bytes = field(UUID, "0+")  # fresh identifier of each start of the process
    zk_migration_ready: bool = field(BOOL, "0+")  # left over from the migration off ZooKeeper; false
    end_points: list[Listener] = field(array(Listener), "0+")  # where it can be reached
    features: list[Feature] = field(array(Feature), "0+")  # what it can run at
