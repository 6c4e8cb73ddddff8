"""What the mirror adds to the suite."""

from logctl.admin.plugins import Plugin, RuledAction, ServiceCheck, ServiceCommand, StateTopic, ViewEntry

PLUGIN = Plugin(
    commands=(
        ServiceCommand(
            "mirror",
            "Copy a cluster, and move its consumer groups.",
            "Records and services",
            catalogue=".mirror.admin.catalogue",
            shell="logctl.cli.mirror.mirror",
            runs_between_clusters=True,
            to_names="the mirror's target cluster",
        ),
    ),
    views={
        "mirrors": ViewEntry(
            "mirrors", (), "Mirrors that copy to this cluster, with state, delay and stopped partitions."
        ),
        "mirror-partitions": ViewEntry(
            "mirror_partitions", (), "A mirror's partitions, with the reason if copying stopped.", {"": "mirrors"}
        ),
        "mirror-account": ViewEntry(
            "mirror_account", (), "Every item of a mirror's source: copied, excluded or left behind.", {"": "mirrors"}
        ),
        "mirror-groups": ViewEntry(
            "mirror_groups", (), "Mirrored groups, with their source and target offsets.", {"": "mirrors"}
        ),
    },
    resources={
        "mirror": ".mirror.admin.kinds",
        "mirror-failover": ".mirror.admin.kinds",
        "mirror-setting": ".mirror.admin.setting_decisions",
        "mirror-group": ".mirror.admin.states",
        "mirror-left": ".mirror.admin.states",
        "mirror-stop": ".mirror.admin.states",
    },
    ruled_actions=(RuledAction("mirror.move_groups", "group", "groups"),),
    check=ServiceCheck(
        "mirror",
        "mirror service",
        ".mirror.admin.health",
        cause_kinds=("mirror-stopped", "mirror-behind"),
    ),
    consequences={
        **dict.fromkeys(("log", "definition"), ".mirror.admin.trimmed_copies"),
        **dict.fromkeys(("erasure", "tombstones"), ".mirror.admin.erased_keys"),
        "copy": ".mirror.admin.redriven_letters",
    },
    backlog_filter=".mirror.admin.health",
    group_prefix="logctl-mirror.",
    topics=(
        StateTopic(
            role="mirror",
            pattern=r"__mirror\.[a-zA-Z0-9][a-zA-Z0-9._-]{0,99}\.(control|positions|offsets)",
            text="the state of a mirror",
            loss="the mirror can neither resume copying nor translate offsets; to remove the mirror, run "
            "`mirror delete`",
            growth="the mirror needs this topic to have exactly one partition, and will fail to start",
        ),
    ),
    metrics=".mirror.admin.metrics",
)
