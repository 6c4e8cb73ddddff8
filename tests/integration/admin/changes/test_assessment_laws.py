"""The laws of routes and of missing answers, on three secured nodes with rules.

`LOGCTL_CHANGE_SEEDS=7` or `=1-200` chooses the cases of the tests named `test_random_...`.
"""

import pytest
from support.change_laws.lossy_proxy import Outage
from support.change_laws.missing_answers import TIMEOUT_S, shop_with_findings
from support.change_laws.parameters import choose_engines, seeds
from support.change_laws.probes import gaps
from support.change_laws.routes import LEFT_OUT, ROUTES, SUBJECTS, compare_routes, subject_of
from support.change_laws.secured_site import DAY_MS, OPERATOR, OUTSIDER, OWNER, secured_site

SEEDS = seeds("1-100")
BATCHES = [SEEDS[start : start + 40] for start in range(0, len(SEEDS), 40)]
ALLOWED_SEEDS = {"settings": 140, "defaults": 12, "partitions": 3, "replicas": 14, "acls": 5, "users": 6, "quotas": 17}
"""For each subject, a change that no rule, gate or ACL refuses."""
REFUSED_SEEDS = {"gate": 4, "rule": 30}
"""Too few replicas for min.insync.replicas, and the compaction of a protected topic."""


def pytest_generate_tests(metafunc):
    choose_engines(metafunc, "assessment laws on apache")


@pytest.fixture(scope="module")
def site(engine, tmp_path_factory):
    with secured_site(engine, tmp_path_factory.mktemp(engine)) as running:
        yield running


def fail_on(breaches):
    if breaches:
        pytest.fail("\n".join(f"broken law: {text}" for text in breaches), pytrace=False)


class TestRoutes:
    @pytest.mark.smoke
    @pytest.mark.on_both
    @pytest.mark.parametrize("subject", SUBJECTS)
    def test_every_route_of_a_subject_has_the_same_plan(self, site, subject):
        assert subject_of(ALLOWED_SEEDS[subject]) == subject
        breaches, compared = compare_routes(site, ALLOWED_SEEDS[subject])
        missing = [route for route in ROUTES if route not in compared and (subject, route) not in LEFT_OUT]
        fail_on(breaches + [f"{subject}, {route}: no plan was compared" for route in missing])

    @pytest.mark.smoke
    @pytest.mark.on_both
    @pytest.mark.parametrize("obstacle", REFUSED_SEEDS)
    def test_every_route_has_the_same_refusal(self, site, obstacle):
        breaches, compared = compare_routes(site, REFUSED_SEEDS[obstacle])
        fail_on(breaches)
        assert "playbook" not in compared, "the seed's change is not refused"

    @pytest.mark.parametrize("seed", SEEDS, ids=lambda seed: f"seed-{seed}-{subject_of(seed)}")
    def test_random_routes(self, site, seed):
        fail_on(compare_routes(site, seed)[0])


@pytest.mark.smoke
@pytest.mark.on_both
class TestHiddenTopics:
    LOWER_DEFAULT = "config set --broker-defaults log.retention.ms=2h --dry-run -o json"

    @pytest.fixture
    def add_topic(self, site, request):
        def add(name, replicas=(1, 2)):
            site.create_topic(name, {}, replicas)
            request.addfinalizer(lambda: site.delete_topic(name))
            site.write(name, "ab", age_ms=DAY_MS)

        return add

    def test_a_default_reports_the_hidden_topics_that_it_reaches(self, site, add_topic):
        add_topic("stock.levels")
        plan = site.run(f"{self.LOWER_DEFAULT} --override-rules law", OUTSIDER).json
        assert [step["risk"] for step in plan["steps"]] == ["destructive"]
        assert gaps(plan) - gaps(site.run(f"{self.LOWER_DEFAULT} --override-rules law").json), plan

    def test_a_hidden_topic_keeps_its_protection_from_a_default(self, site, add_topic):
        site.settle()
        assert site.run(self.LOWER_DEFAULT).code == 0
        add_topic("payments.settled")
        assert site.run(self.LOWER_DEFAULT).code == 5
        assert site.run(self.LOWER_DEFAULT, OPERATOR).code == 5

    @pytest.mark.parametrize("line", ["reassign execute --drain 3", "node drain 3"])
    def test_a_drain_that_leaves_hidden_replicas_does_not_succeed(self, site, add_topic, line):
        add_topic(f"shop.drained-{next(site.numbers)}", (1, 3))
        add_topic(f"stock.drained-{next(site.numbers)}", (1, 3))
        result = site.run(f"{line} --throttle none -y", OUTSIDER, home=OUTSIDER)
        site.apply("node undrain 3")
        assert result.code in (1, 4, 5, 8), result


@pytest.mark.smoke
@pytest.mark.on_both
def test_the_owner_of_a_prefix_does_its_daily_work_without_allowing_anything(site):
    def work(*lines):
        for line in lines:
            result = site.run(f"{line} -y", OWNER, home=OWNER)
            assert result.code == 0, (line, result.err)
            site.settle()

    work("topic create shop.daily --partitions 1")
    site.write("shop.daily", "abcab")
    # The owner cannot see whether other teams' groups read the topic, and so must say which groups are started.
    assert site.run("topic alter shop.daily --partitions 2 -y", OWNER, home=OWNER).code == 5
    work(
        "topic alter shop.daily --partitions 2 --start-groups empty",
        "config set --topic shop.daily retention.ms=2d max.message.bytes=500KiB",
        "audit undo last",
        "group reset shop.billing --topic shop.daily --to-earliest",
        "group clone-offsets shop.billing shop.mail",
        "record copy shop.daily shop.daily-copy --create",
        "config set --topic shop.daily-copy cleanup.policy=compact",
        "topic trim shop.daily:0 --before-offset 1",
        "group delete shop.billing shop.mail",
        "topic delete shop.daily shop.daily-copy",
    )


@pytest.fixture(scope="class")
def shop(site):
    with shop_with_findings(site) as examiner:
        yield examiner


class TestMissingAnswers:
    @pytest.fixture
    def examiner(self, shop):
        shop.add_context()
        return shop

    @pytest.mark.smoke
    @pytest.mark.on_both
    def test_denied_late_and_lost_requests(self, examiner):
        cases = [
            ("open transactions", Outage("ListOffsets")),
            ("open transactions", Outage("ListOffsets", 0.6 * TIMEOUT_S)),
            ("topic size", Outage("DescribeLogDirs", brokers=(2,))),
            ("health", OWNER),
            ("retention", OWNER),
            ("retention", "no-group"),
            ("compaction", "no-records"),
            ("topic size", "no-cluster"),
            ("protected retention", "no-rules"),
            ("fewer replicas", "no-topic-settings"),
        ]
        fail_on([text for texts in examiner.breaches(cases) for text in texts])

    @pytest.mark.parametrize("batch", BATCHES, ids=lambda batch: f"seeds-{batch[0]}-{batch[-1]}")
    def test_random_missing_answers(self, examiner, batch):
        results = examiner.breaches([examiner.case_of(seed) for seed in batch])
        fail_on([f"seed {seed}: {text}" for seed, texts in zip(batch, results, strict=True) for text in texts])
