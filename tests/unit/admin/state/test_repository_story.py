"""Whatever is committed, the cluster equals the files plus the hotfixes. LOGCTL_STORY_SEEDS asks for more stories."""

import os

import pytest
from support.fakes.state_site import StateSite
from support.repository_story import READER, RepositoryStory


class Site(StateSite):
    def read(self):
        return {name: dict(self.topics.get(name, {})) for name in (*self.topics, *self.readers)}

    def hotfix(self, name, settings):
        if name.startswith(READER):
            self.readers ^= {name}
        else:
            self.topics[name] |= settings

    def job(self, path, take_over=()):
        return " ".join(self.apply(path, prunes=True, take_over=take_over).warnings)


@pytest.mark.parametrize("seed", range(int(os.environ.get("LOGCTL_STORY_SEEDS", 20))))
@pytest.mark.parametrize(("most_commits", "one_by_one"), [(1, 0), (4, 0), (3, 0.5)])
def test_the_cluster_equals_the_files_plus_the_hotfixes(tmp_path, seed, most_commits, one_by_one):
    (tmp_path / ".git").mkdir()
    (tmp_path / ".git/config").write_text('[remote "origin"]\nurl = https://example.com/shop/infra\n')
    RepositoryStory(Site(), tmp_path / "kafka", seed).play(12, most_commits, one_by_one)
