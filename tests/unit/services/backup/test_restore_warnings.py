"""A whole restore states its refusals first, and names the topics of services together."""

from logctl.admin.changes.operation import Plan, ReadyPlan
from logctl.common.errors import Declined
from logctl.services.backup.admin import application_warnings
from logctl.services.backup.admin.refusals import PartialRestore
from logctl.services.sql.model.status import CHANGELOG_PREFIX, STATUS_TOPIC


def test_a_refusal_is_the_first_warning():
    restore = PartialRestore(ReadyPlan(Plan("restore", warnings=("other",))), {"orders": Declined("no store")}, True)
    assert restore.plan(None).warnings == ("topic orders is not restored: no store", "other")


def test_the_topics_of_services_share_their_warnings():
    names = [STATUS_TOPIC, *(f"{CHANGELOG_PREFIX}{number}" for number in range(9)), "_schemas", "connect-configs"]
    state, others = application_warnings.service_topic_warnings(dict.fromkeys(names, "it holds state"))
    assert "SQL queries start without state" in state
    assert all(word in others for word in ("_schemas", "connect-configs", "--topic"))
