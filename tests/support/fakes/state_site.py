"""A cluster in memory, with its applied record, to which real state files are applied."""

import json

from unit.admin.changes.test_plans import topic
from unit.admin.state.test_state_plans import seen

from logctl.admin.acls.rules import Rule
from logctl.admin.changes.guard import unallowed
from logctl.admin.journal.applied import applied_from
from logctl.admin.state.drift_guard import STATE_FILES_KIND
from logctl.admin.state.files import load_state
from logctl.admin.state.homes import GivenFiles
from logctl.admin.state.owners import OwnerOptions, Ownership
from logctl.admin.state.plan import ApplyState
from logctl.admin.state.three_way import LastApplied


def ownership_of(declared, entries):
    return Ownership(declared, entries, GivenFiles((), {}, is_shared=False), OwnerOptions())


def planned(paths, snapshot, entries, *, deletes=False, prunes=False, parameters=None, is_shared=True, **options):
    owners = OwnerOptions(options.pop("take_over", ()), options.pop("hotfix", False), options.pop("owner", None))
    declared = load_state(paths, deletes=deletes, prunes=prunes, parameters=parameters)
    ownership = Ownership(declared, entries, GivenFiles(paths, parameters or {}, is_shared=is_shared), owners)
    last = LastApplied(entries, keeps_unrecorded=options.pop("keeps_unrecorded", False))
    declared = declared._replace(removals=ownership.removals(declared.removals))
    return ApplyState(declared, last_applied=last, ownership=ownership, **options).plan(snapshot)


def refusals(plan):
    """Return the kinds for which the plan's apply is refused."""
    plan = STATE_FILES_KIND.check_assessed(plan, None)
    return {entry.kind for entry in unallowed(plan, ())}


def rule(name):
    """Return the ACL that `acl_entry` declares."""
    return Rule(f"User:{name}", "*", "topic", "t", "literal", "read", "allow")


def acl_entry(name):
    return {"principal": f"User:{name}", "operation": "read", "resource_type": "topic", "resource_name": "t"}


class StateSite:
    """`topics` has each topic's settings, and `readers` the names of the users with an ACL."""

    def __init__(self):
        self.topics, self.readers, self.entries, self.deleted = {}, set(), {}, []

    def plan(self, *paths, **options):
        topics = (topic(name, 1, dict(configs)) for name, configs in self.topics.items())
        snapshot = seen(*topics, rules=tuple(map(rule, sorted(self.readers))))
        return planned([*map(str, paths)], snapshot, self.entries, **{"on_drift": "keep", **options})

    def apply(self, *paths, **options):
        """Carry out the plan, unless it is refused. Return the plan."""
        plan = self.plan(*paths, **options)
        if refusals(plan):
            return plan
        for (kind, name), _, after in plan.without_implied_changes().changes:
            if kind == "acl":
                (self.readers.discard if after is None else self.readers.add)(name.split()[1].removeprefix("User:"))
            elif after is None:
                del self.topics[name]
                self.deleted.append(name)
            else:
                configs = self.topics.get(name, {}) | after.get("configs", {})
                self.topics[name] = {key: value for key, value in configs.items() if value is not None}
        for entry in json.loads(json.dumps(plan.state_files.applied)):
            self.entries[entry["name"]] = applied_from(entry)._replace(unconfirmed={})
        for name in plan.state_files.forgotten:
            del self.entries[name]
        return plan


def write(path, owner, topics=(), readers=(), **sections):
    """Write a state file. `topics` are names, or have each topic's `configs`."""
    configs = topics if isinstance(topics, dict) else dict.fromkeys(topics)
    entries = [{"name": name, "configs": settings} for name, settings in configs.items()]
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps({"owner": owner, "topics": entries, "acls": [*map(acl_entry, readers)], **sections}))
    return path
