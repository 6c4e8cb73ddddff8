"""Declares what plans can observe and do for replica moves."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.moves.cancel import cancel, observe_move
from logctl.admin.moves.consequences import (
    cancelled_move_consequences,
    log_dir_move_consequences,
)
from logctl.admin.moves.cordons import stopped_cordons
from logctl.admin.moves.drain import check_drained
from logctl.admin.moves.journalled import grid_table
from logctl.admin.moves.log_dir_moves import move_to_log_dirs, observe_replica_dirs
from logctl.admin.moves.reassignments import observe_replicas
from logctl.admin.moves.step_check import check_cancellations, check_moves
from logctl.admin.moves.undo_throttle import completed_undo, with_present_orders
from logctl.admin.moves.wave_run import move_replicas

REPLICAS_KIND: Final = ResourceKind(
    "replicas",
    actions=(move_replicas,),
    observe=observe_replicas,
    has_wide_consequences=True,
    check_new_plan=completed_undo,
    implies=("min-isr",),
    check_steps=check_moves,
    check_aim=check_drained,
    preview_table=grid_table,
    shown_by="partition list",
    fit_undo=with_present_orders,
    skipped=stopped_cordons,
    ends_with_topic=True,
)
REPLICA_DIR_KIND: Final = ResourceKind(
    "replica-dir",
    actions=(move_to_log_dirs,),
    observe=observe_replica_dirs,
    consequences=(log_dir_move_consequences,),
    shown_by="logdir describe",
    ends_with_topic=True,
)
MOVE_KIND: Final = ResourceKind(
    "move",
    actions=(cancel,),
    observe=observe_move,
    consequences=(cancelled_move_consequences,),
    check_steps=check_cancellations,
    ended_sentence="the reassignment of {name} had already ended, so there was nothing to cancel",
    implies=("min-isr",),
)
