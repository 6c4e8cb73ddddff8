"""What backups add to the suite."""

from logctl.admin.plugins import Plugin, RuledAction, ServiceCommand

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
    resources={
        "backup-point": ".backup.admin.create",
        "backup-topic": ".backup.admin.kinds",
        "backup-store": ".backup.admin.prune",
    },
    kinds_outside_cluster=("backup-point", "backup-store"),
    ruled_actions=(RuledAction("backup-store.prune", "topic", "last_copies", is_deletion=True),),
    consequences={"erasure": ".backup.admin.erased_keys"},
    deletion_backup=".backup.admin.deletions",
    restore_ends=".backup.admin.restore_ledger",
    restoring_actions=("backup-topic.restore",),
)
