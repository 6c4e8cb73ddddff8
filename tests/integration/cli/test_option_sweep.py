"""No read and no dry run drops an option in silence because of another option.

An option without an effect in any line is left to the quick law, tests/unit/cli/test_option_effects.py: here its effect
may depend on what the cluster holds, as that of --if-exists does.
"""

import pytest
from support.exploring.option_effects import unexcused
from support.exploring.option_sweep import sweep
from support.exploring.scene import running_scene

_SELECTIONS = "--(from|from-beginning|since|topic|key|key-regex|grep|search)"
_EXCUSES = {
    r".* --(resource-)?pattern(-type)? beside --(resource-)?pattern(-type)?": "two names with the same value",
    r".* --all\S* beside --all\S*": "two names of one option",
    r"logdir \w+ --broker beside --broker-list|config unset --topic\S* beside --topic\S*": "both select the same",
    rf"record consume {_SELECTIONS} beside --(key|key-regex|grep|search)": "the filter leaves out the same records",
    r"topic size --exclude-internal beside --topic": "the named topic is not internal",
    r"state export --kind beside --topic": "the pattern implies its kind",
    r"quota explain --client-id beside --user": "the scene has no quota for this client",
    r"acl revoke --principal without --allow-principal": "only this principal has ACLs in the scene",
    r"acl preset producer --\S+ beside --remove": "the scene has none of the further ACLs to remove",
}


@pytest.mark.timeout(1200)
def test_no_option_is_dropped_in_silence(tmp_path):
    with running_scene(tmp_path) as scene:
        found, swept = scene.explore(sweep)
    print(len(swept), "commands:", ", ".join(swept))
    faults = unexcused({name: line for name, line in found.items() if not name.endswith(" alone")}, _EXCUSES)
    assert not faults, "\n".join(faults)
    assert {"record consume", "group reset", "reassign execute", "config list", "topic trim"} <= set(swept)
