"""A seeded story of a repository of state files, of hotfixes, and of the job that applies the branch's head.

A *cluster* is a dict: the settings of each topic, and {} for each name that starts with READER and has an ACL. A site
has `read()`, which returns such a dict, `hotfix(name, settings)`, for which None revokes an ACL, and
`job(path, take_over)`, which returns the warnings.
"""

import copy
import itertools
import random
import re
import shutil

from support.fakes.state_site import write

READER = "reader"
SETTINGS = ("retention.ms", "segment.ms")
COMMITS = ("add", "add", "edit", "edit", "move", "remove", "remove_file", "rename_file", "rename_owner", "revert")


def expected(declared, hotfixes, before):
    """The model: return the cluster after a job. A hotfix of None is a revoked ACL."""
    kept = {name: before[name] for name, settings in hotfixes.items() if settings is not None}
    revoked = {name for name, settings in hotfixes.items() if settings is None}
    return kept | {name: declared[name] | hotfixes.get(name, {}) for name in declared.keys() - revoked}


class RepositoryStory:
    """`files` has the owner and the entries of each file. The names of all resources end with `suffix`."""

    def __init__(self, site, folder, seed, suffix=""):
        self.site, self.folder, self.suffix, self.random = site, folder, suffix, random.Random(seed)
        self.numbers = itertools.count(10**9)
        self.names = [f"{kind}{number}{suffix}" for kind in ("topic", READER) for number in range(4)]
        self.files, self.history, self.hotfixes = {}, [], {}
        self.applied_owners, self.may_ask = set(), False

    def play(self, jobs, most_commits=1, one_by_one=0.0):
        """`one_by_one` is the share of the jobs that apply each file alone."""
        for _ in range(5):
            self.add()
        self.job()
        for _ in range(jobs):
            for _ in range(self.random.randint(0, most_commits)):  # without a commit, an old job is repeated
                self.history.append(copy.deepcopy(self.files))
                getattr(self, self.random.choice(COMMITS))()
            if self.random.random() < 0.4:
                self.hotfix()
            self.job(is_one_by_one=self.random.random() < one_by_one)
        self.job()

    def new_name(self, kind):
        return f"{kind}{next(self.numbers) % 10**9}{self.suffix}"

    def declared(self):
        return {name: settings for _, entries in self.files.values() for name, settings in entries.items()}

    def some_entries(self):
        return self.random.choice([*self.files.values()])[1]

    def place(self, name, settings):
        if not self.files or self.random.random() < 0.3:
            owners = [self.new_name("owner"), *(owner for owner, _ in self.files.values())]
            self.files[self.new_name("file")] = self.random.choice(owners), {name: settings}
        else:
            self.some_entries()[name] = settings

    # -- commits -------------------------------------------------------------------------------------------------------

    def add(self):
        if (name := self.random.choice(self.names)) not in self.declared():
            self.place(name, {})

    def edit(self):
        if topics := [settings for name, settings in self.declared().items() if not name.startswith(READER)]:
            settings, key = self.random.choice(topics), self.random.choice(SETTINGS)
            if not settings.pop(key, None) or self.random.random() < 0.5:
                settings[key] = str(next(self.numbers))

    def remove(self):
        if entries := self.some_entries():
            name = self.random.choice([*entries])
            return name, entries.pop(name)
        return None

    def move(self):
        if entry := self.remove():
            self.place(*entry)

    def remove_file(self):
        if len(self.files) > 1:
            del self.files[self.random.choice([*self.files])]

    def rename_file(self):
        self.files[self.new_name("file")] = self.files.pop(self.random.choice([*self.files]))

    def rename_owner(self):
        old, new = self.random.choice([*self.files.values()])[0], self.new_name("owner")
        self.files = {file: (new if owner == old else owner, entries) for file, (owner, entries) in self.files.items()}

    def revert(self):
        self.files = copy.deepcopy(self.random.choice(self.history[-4:]))

    # -- the cluster ---------------------------------------------------------------------------------------------------

    def hotfix(self):
        """Set a new value, or grant or revoke an ACL. A return to the applied value would be no hotfix."""
        cluster, name = self.site.read(), self.random.choice(self.names)
        if name.startswith(READER) and name not in self.hotfixes:
            self.hotfixes[name] = None if name in cluster else {}
        elif name in cluster and not name.startswith(READER):
            self.hotfixes.setdefault(name, {})[self.random.choice(SETTINGS)] = str(next(self.numbers))
        else:
            return
        print("hotfix", name, self.hotfixes[name])
        self.site.hotfix(name, self.hotfixes[name])

    def check_out(self):
        shutil.rmtree(self.folder, ignore_errors=True)
        paths = []
        for file, (owner, entries) in self.files.items():
            readers = [name for name in entries if name.startswith(READER)]
            topics = {name: settings or None for name, settings in entries.items() if name not in readers}
            paths.append(write(self.folder / f"{file}.json", owner, topics, readers))
        return self.random.sample(paths, len(paths))

    def job(self, is_one_by_one=False):
        """Run the job. It may ask for --take-over only once files were applied alone, or no owner has stayed."""
        paths, declared, before = self.check_out(), self.declared(), self.site.read()
        if any(settings is None and name not in declared for name, settings in self.hotfixes.items()):
            is_one_by_one = False  # only a command that reads the file learns that the revocation was adopted
        print("one by one" if is_one_by_one else "job", [path.stem for path in paths], self.files)
        owners = {owner for owner, _ in self.files.values()}
        self.may_ask |= is_one_by_one or bool(self.applied_owners and owners.isdisjoint(self.applied_owners))
        self.may_ask |= not self.declared()
        self.applied_owners = {owner for owner, entries in self.files.values() if entries}
        for path in paths if is_one_by_one else [self.folder]:
            asked = re.findall(r"--take-over\s+(\S+)", self.site.job(path))
            if asked and not is_one_by_one:
                assert self.may_ask, "the job did not recognise its own files"
                self.site.job(path, asked)
            assert before.keys() & declared.keys() <= self.site.read().keys(), "a declared resource was deleted"
        for name in [name for name in self.hotfixes if name.startswith(READER)]:
            if (name in declared) == (name in before):  # the files have adopted the hotfix
                del self.hotfixes[name]
        self.compare(self.site.read(), expected(declared, self.hotfixes, before), is_one_by_one)

    def compare(self, cluster, model, is_one_by_one):
        if is_one_by_one:  # no command reads a deleted file, so its resources wait for the job of the folder
            cluster = {name: settings for name, settings in cluster.items() if name in model}
        assert cluster == model
