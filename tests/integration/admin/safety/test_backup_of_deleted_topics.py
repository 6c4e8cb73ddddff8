"""A topic that is deleted while a backup runs does not keep the other topics from being saved."""

import json

import pytest

from logctl.services.backup.admin import create, source

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]


@pytest.mark.parametrize(("module", "function"), [(source, "ranges"), (create, "replaced_logs")])
@pytest.mark.parametrize(("name", "code"), [("deleted-meanwhile", 4), ("_logctl_changelog_CTAS_GONE_1", 0)])
def test_the_other_topics_are_saved(logctl, tmp_path, monkeypatch, module, function, name, code):
    logctl.write("ab")
    logctl(f"topic create {name}")
    assert logctl.run(f"record produce {name}", stdin=b"a\n").code == 0
    genuine = getattr(module, function)

    def after_deletion(*arguments):
        monkeypatch.setattr(module, function, genuine)
        logctl(f"topic delete {name} -y --allow service-state")
        return genuine(*arguments)

    monkeypatch.setattr(module, function, after_deletion)
    monkeypatch.setattr("logctl.client.positions._ELECTION_S", 0.1)
    saved = logctl.run(f"backup create --store {tmp_path} --topic {logctl.topic} --topic {name} --timeout 5s")
    assert (saved.code, f"topic {name} is not saved" in saved.err) == (code, True), saved.err
    [point] = json.loads(logctl(f"backup list --store {tmp_path} -o json").out)["points"]
    assert (point["topics"], point["records"]) == ([logctl.topic], 2)
