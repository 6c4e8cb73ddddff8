"""What backups add to the suite."""

from logctl.admin.plugins import Plugin, ResourceKind, RuledAction, ServiceCommand

PLUGIN = Plugin(
    commands=(
        ServiceCommand(
            "backup",
            "Save topics, and restore them to a point in time.",
            "Records and services",
            catalogue=".backup.admin.catalogue",
            verbs_without_broker=("list", "verify", "prune"),
        ),
    ),
    resources=(
        ResourceKind(
            "backup-point", ".backup.admin.create", shown_by="backup list", previews_states=False, changes_cluster=False
        ),
        ResourceKind(
            "backup-topic",
            ".backup.admin.restore_run",
            check_new_plan=".backup.admin.deletions:with_restores",
            ruled_steps=".backup.admin.restore_run:ruled_steps",
        ),
        ResourceKind(
            "backup-store",
            ".backup.admin.prune",
            "observe_stores",
            shown_by="backup list",
            needs_broker=False,
            changes_cluster=False,
            previews_states=False,
            ruled_actions=(RuledAction("backup-store.prune", "topic", "last_copies", is_deletion=True),),
        ),
    ),
    plan_saving=".backup.admin.deletions:with_saving",
    save_first=".backup.admin.deletions:save_first",
    saved_hint=".backup.admin.deletions:saved_hint",
)
