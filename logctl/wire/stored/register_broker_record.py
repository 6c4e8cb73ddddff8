"""RegisterBrokerRecord: a broker came, or came again (metadata log).

1   shutting down
2   left over from the migration off ZooKeeper
3   log directories (KIP-858)
4   directories that take no new replicas (KIP-1066)
"""

from __future__ import annotations

from logctl.wire.messages.broker_registration import Feature, Listener
from logctl.wire.schema import BOOL, INT32, INT64, STRING, UUID, Message, array, field


class RegisterBrokerRecord(Message, api_key=0, versions="0-4", flexible="0+"):
    broker_id: int = field(INT32, "0+")  # broker
    is_migrating_zk_broker: bool = field(BOOL, "2+")  # left over from the migration off ZooKeeper; false
    incarnation_id: bytes = field(UUID, "0+")  # fresh identifier of each start of the process
    # broker's epoch, given by the controller at registration; fences earlier lives of the process
    broker_epoch: int = field(INT64, "0+")
    end_points: list[Listener] = field(array(Listener), "0+")  # where it can be reached
    features: list[Feature] = field(array(Feature), "0+")  # what it can run at
    rack: str | None = field(STRING, "0+", nullable="0+")  # rack of the broker; null when none is configured
    fenced: bool = field(BOOL, "0+", default=True)  # it may not serve yet
    in_controlled_shutdown: bool = field(BOOL, "1+")  # it is shutting down
    # identifiers of its usable log directories (KIP-858)
    log_dirs: list[bytes] = field(array(UUID), "3+", tagged="3+", tag=0)
    # directories that take no new replicas; null not reported yet
    cordoned_log_dirs: list[bytes] | None = field(array(UUID), "4+", nullable="4+", tagged="4+", tag=1, default=None)
