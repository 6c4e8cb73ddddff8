"""Warnings of backups and restores."""

from support.clusters.node import running_node
from support.clusters.registry import running_registry

from logctl.services.backup.admin import restore_room


def test_the_first_point_in_the_store_of_another_cluster_warns(backup_site, tmp_path):
    assert "none of this cluster" not in backup_site.save()
    with running_node(tmp_path / "node") as other:
        create = f"backup create -b {other.address} --store {backup_site.store}"
        assert "none of this cluster" in backup_site.run(create)
        assert "none of this cluster" not in backup_site.run(create)


def test_a_restore_is_refused_if_the_brokers_lack_the_space(backup_site, monkeypatch):
    backup_site.save()
    assert "of free space" not in backup_site.restore("--dry-run")
    reported = restore_room.reported_log_dirs

    def nearly_full(*arguments):
        return [log_dir._replace(usable_bytes=1) for log_dir in reported(*arguments)]

    monkeypatch.setattr(restore_room, "reported_log_dirs", nearly_full)
    for options in "--dry-run", "-y":
        assert "--allow restore-fills-disks" in backup_site.restore(options, 5)
    assert "of free space" in backup_site.restore("--allow restore-fills-disks")
    assert "of free space" not in backup_site.restore()


def test_the_restore_of_a_deleted_topic_says_to_restart_producers(backup_site):
    backup_site.save()
    assert "restart the producers" not in backup_site.restore()
    backup_site.run(f"topic delete {backup_site.topic} -y")
    assert "restart the producers" in backup_site.run("audit undo last -y")


def test_schemas_that_a_later_point_lacks_are_named(backup_site, tmp_path):
    assert "schemas are not saved" not in backup_site.save()
    with running_registry() as registry:
        backup_site.save(f"--registry {registry.url}")
    backup_site.save()  # no record has a schema id
    backup_site.produce(["\0\0\0\0\7x"])
    assert "schemas are not saved" in backup_site.save(code=4)
    backup_site.save("--no-schemas")
    with running_node(tmp_path / "node") as other:
        restore = f"backup restore -b {other.address} --store {backup_site.store} --dry-run"
        assert "schema id 7" in backup_site.run(restore, 5)
