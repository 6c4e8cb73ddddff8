"""The Python API: logctl's commands as typed methods, with previews, guards, the journal and undo.

    from logctl import api

    with api.connect(context="prod") as kafka:
        for group in kafka.group.lag():
            print(group["name"], group["total_lag"])
        plan = kafka.topic.create("orders", partitions=6)  # changes nothing
        print(plan.preview())
        result = plan.apply()
        kafka.undo(result.id).apply(yes=True)

The names in `__all__` and the row types in `logctl.api.rows` are public. Nothing here prints or prompts: messages go to
the logger `logctl.api`.
"""

from logctl.admin.changes.risk import Risk
from logctl.api.connection import Connection, connect
from logctl.api.plans import Plan, UnusedPlanWarning
from logctl.api.playbooks import PlaybookPlan
from logctl.api.records import Produced, Record, Records
from logctl.api.results import IncompleteRead, PlaybookResult, Result, Rows
from logctl.common.errors import (
    AccessDenied,
    AlreadyExists,
    Cancelled,
    DeadlineExceeded,
    Declined,
    LogctlError,
    NotFound,
    OperationFailed,
    PartialFailure,
    StalePlan,
    Unreachable,
    Unsupported,
    UsageError,
)
from logctl.security.secrets import Secret

__all__ = [
    "AccessDenied",
    "AlreadyExists",
    "Cancelled",
    "Connection",
    "DeadlineExceeded",
    "Declined",
    "IncompleteRead",
    "LogctlError",
    "NotFound",
    "OperationFailed",
    "PartialFailure",
    "Plan",
    "PlaybookPlan",
    "PlaybookResult",
    "Produced",
    "Record",
    "Records",
    "Result",
    "Risk",
    "Rows",
    "Secret",
    "StalePlan",
    "Unreachable",
    "Unsupported",
    "UnusedPlanWarning",
    "UsageError",
    "connect",
]
