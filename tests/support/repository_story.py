"""A seeded story of two owners with a repository each, whose jobs apply new and old commits, with and without git.

The law: no apply removes what only the other owner has declared, or what a newer applied commit declares, and none
gives back withdrawn access. A job with the newest commit and a working git reaches the files plus the hotfixes.
"""

import itertools
import os
import random
import subprocess
from unittest.mock import patch

from support.fakes.state_site import StateSite, refusals, write

CHECKOUTS = {
    "full": ["fetch origin", "checkout {}"],
    "shallow": ["fetch --depth 1 origin +{}:refs/remotes/origin/main", "checkout origin/main"],
    "detached": ["fetch --depth 1 origin {}", "checkout FETCH_HEAD"],
    "work tree": ["fetch origin", "worktree add --detach tree {}"],
}
_numbers = itertools.count()


def git(folder, line):
    """Run git. Each commit is a minute after the one before."""
    identity = ("-c", "user.name=a", "-c", "user.email=a@example.invalid", "-c", "commit.gpgsign=false")
    env = {**os.environ, "GIT_COMMITTER_DATE": f"{1_700_000_000 + 60 * next(_numbers)} +0000"}
    command = ["git", "-C", folder, *identity, *line.split()]
    return subprocess.run(command, check=True, capture_output=True, text=True, env=env).stdout.strip()


class Repository:
    def __init__(self, folder):
        self.folder = folder
        folder.mkdir(parents=True)
        git(folder, "init -b main")

    def commit(self, owner="shop", topics=(), readers=(), file="kafka/state.yaml", clone=None):
        """Replace all files with this one, and return the commit."""
        folder = clone or self.folder
        git(folder, "rm -rq --ignore-unmatch .")
        write(folder / file, owner, topics, readers)
        git(folder, "add .")
        git(folder, "commit --allow-empty -m change")
        return git(folder, "rev-parse HEAD")

    def checkout(self, kind="full", commit=None):
        (folder := self.folder.parent / f"clone{next(_numbers)}").mkdir()
        for line in ("init -b none", f"remote add origin {self.folder.as_uri()}", *CHECKOUTS[kind]):
            git(folder, line.format(commit or git(self.folder, "rev-parse HEAD")))
        return folder / "tree" if kind == "work tree" else folder


class _Team:
    """`jobs`: the owner, the resources and the checkout of each commit. `applied`: the last job that ran."""

    def __init__(self, root, name, dice):
        self.repository = Repository(root / name / "platform/kafka")
        self.owner = self.recorded_owner = name
        self.kind, self.file = dice.choice([*CHECKOUTS]), "state"
        self.names, self.jobs, self.applied = set(), [], -1

    def push(self):
        topics, readers = ([name for name in sorted(self.names) if name[0] == kind] for kind in "tr")
        self.repository.commit(self.owner, topics, readers, f"kafka/{self.file}.yaml")
        self.jobs.append((self.owner, set(self.names), self.repository.checkout(self.kind) / "kafka"))

    @property
    def declared(self):
        return self.jobs[self.applied][1] if self.applied >= 0 else set()


def play(root, seed, turns):
    """Play a story, and return the kinds of its refusals. Topics begin with t, and the users of ACLs with r."""
    dice, site, seen, withdrawn = random.Random(seed), StateSite(), set(), set()
    teams = [_Team(root, name, dice) for name in ("shop", "mail")]
    for turn in range(turns):
        team, other = dice.sample(teams, 2)
        if not team.jobs or dice.random() < 0.6:
            team.names ^= {f"{dice.choice('tr')}{dice.randrange(5)}" for _ in range(2)}
            if dice.random() < 0.7:
                team.names -= {name for name in other.declared if name[0] == "t"}
            if dice.random() < 0.15:
                team.owner = f"{team.owner[:4]}{turn}"
            team.file = dice.choice(["state", team.file, "other"])
            team.push()
        if site.readers and dice.random() < 0.15:
            withdrawn.add(revoked := dice.choice(sorted(site.readers)))
            site.readers.remove(revoked)
        number = len(team.jobs) - 1 if dice.random() < 0.7 else dice.randrange(len(team.jobs))
        has_git = team.applied < 0 or dice.random() < 0.8
        (owner, names, path), before = team.jobs[number], {*site.topics, *site.readers}
        options = {"prunes": True, "on_drift": dice.choice([None, "keep"]), "take_over": [team.recorded_owner]}
        if number < team.applied or owner == team.recorded_owner:
            del options["take_over"]
        with patch.dict(os.environ, {} if has_git else {"PATH": ""}):
            kinds = refusals(site.apply(path, **options))
        after, story = {*site.topics, *site.readers}, (seed, turn, kinds)
        seen |= kinds
        if number >= team.applied and has_git:
            is_contested = any(name[0] == "t" for name in names & other.declared)
            assert ("declared-twice" in kinds, kinds - {"declared-twice", "hotfix-reverted"}) == (
                is_contested,
                set(),
            ), story
            if not kinds:
                team.applied, team.recorded_owner = number, owner
                withdrawn &= team.declared | other.declared
                assert after >= (team.declared | other.declared) - withdrawn, story
                assert {name for name in after if name[0] == "r"} <= team.declared | other.declared, story
        else:
            assert after >= before, story
            assert site.readers <= before, story
        assert after >= before & (team.declared | other.declared), story
        assert after.isdisjoint(withdrawn), story
    return seen
