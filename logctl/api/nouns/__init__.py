"""The generated methods of the Python API, a class for each noun. Generated from the catalogue by `.ci/generate`."""

from logctl.api.nouns.acl import AclCommands
from logctl.api.nouns.audit import AuditCommands
from logctl.api.nouns.backup import BackupCommands
from logctl.api.nouns.cluster import ClusterCommands
from logctl.api.nouns.compact import CompactCommands
from logctl.api.nouns.config import ConfigCommands
from logctl.api.nouns.connector import ConnectorCommands
from logctl.api.nouns.group import GroupCommands
from logctl.api.nouns.logdir import LogdirCommands
from logctl.api.nouns.mirror import MirrorCommands
from logctl.api.nouns.node import NodeCommands
from logctl.api.nouns.partition import PartitionCommands
from logctl.api.nouns.query import QueryCommands
from logctl.api.nouns.quota import QuotaCommands
from logctl.api.nouns.reassign import ReassignCommands
from logctl.api.nouns.record import RecordCommands
from logctl.api.nouns.schema import SchemaCommands
from logctl.api.nouns.state import StateCommands
from logctl.api.nouns.stream import StreamCommands
from logctl.api.nouns.tier import TierCommands
from logctl.api.nouns.token import TokenCommands
from logctl.api.nouns.topic import TopicCommands
from logctl.api.nouns.txn import TxnCommands
from logctl.api.nouns.user import UserCommands
from logctl.api.sessions import Sessions


class Nouns:
    def __init__(self, sessions: Sessions) -> None:
        self.topic = TopicCommands(sessions)
        self.partition = PartitionCommands(sessions)
        self.reassign = ReassignCommands(sessions)
        self.logdir = LogdirCommands(sessions)
        self.compact = CompactCommands(sessions)
        self.group = GroupCommands(sessions)
        self.stream = StreamCommands(sessions)
        self.config = ConfigCommands(sessions)
        self.acl = AclCommands(sessions)
        self.quota = QuotaCommands(sessions)
        self.user = UserCommands(sessions)
        self.token = TokenCommands(sessions)
        self.txn = TxnCommands(sessions)
        self.cluster = ClusterCommands(sessions)
        self.node = NodeCommands(sessions)
        self.state = StateCommands(sessions)
        self.audit = AuditCommands(sessions)
        self.backup = BackupCommands(sessions)
        self.connector = ConnectorCommands(sessions)
        self.mirror = MirrorCommands(sessions)
        self.query = QueryCommands(sessions)
        self.record = RecordCommands(sessions)
        self.schema = SchemaCommands(sessions)
        self.tier = TierCommands(sessions)
