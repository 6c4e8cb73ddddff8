"""Declares what plans can observe and do for the machines of an inventory."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.nodes.consequences import departure_consequences, restart_consequences
from logctl.admin.remote.consequences import other_build_consequences
from logctl.admin.remote.install_preview import file_lines
from logctl.admin.remote.machines import install, observe_machines, restore, uninstall
from logctl.admin.remote.programs import observe_programs, replace_program
from logctl.admin.remote.removal import checked_removal
from logctl.admin.remote.services import observe_services, restart_service
from logctl.admin.remote.stopping import stop_unit
from logctl.admin.remote.units import disable_unit, observe_units, set_unit_aside, start_units

SERVICE_KIND: Final = ResourceKind(
    "service",
    actions=(restart_service,),
    observe=observe_services,
    consequences=(restart_consequences,),
    name_ends_at="@",
)
PROGRAM_KIND: Final = ResourceKind(
    "program",
    actions=(replace_program,),
    observe=observe_programs,
    consequences=(restart_consequences, other_build_consequences),
)
MACHINE_KIND: Final = ResourceKind(
    "machine",
    actions=(install, restore, uninstall),
    observe=observe_machines,
    check_new_plan=checked_removal,
    preview_lines=file_lines,
    changes_topics=True,
    has_wide_consequences=True,
    shown_by="node logs",
    needs_broker=False,
)
UNIT_KIND: Final = ResourceKind(
    "unit",
    actions=(start_units, stop_unit, disable_unit, set_unit_aside),
    observe=observe_units,
    consequences=(departure_consequences,),
    shown_by="node logs",
    needs_broker=False,
)
