"""A recording answers only the questions that were recorded."""

import pytest
from support.recording import Recording

QUESTION = "Fetch v12", b"request"


@pytest.fixture(params=["answers.jsonl", "answers.jsonl.xz", "answers.txt"])
def path(request, tmp_path):
    live = Recording(tmp_path / request.param, is_live=True, setup={"retention.ms": "-1"})
    assert live.answers([QUESTION, QUESTION], lambda: [{"offset": 0}, {"offset": 1}]) == [{"offset": 0}, {"offset": 1}]
    live.save()
    return tmp_path / request.param


def test_a_repeated_question_gets_its_answers_in_order_and_no_more(path):
    recording = Recording(path, is_live=False, setup={"retention.ms": "-1"})
    assert [recording.answer(QUESTION, ask=None) for _ in range(2)] == [{"offset": 0}, {"offset": 1}]
    with pytest.raises(pytest.fail.Exception, match="Fetch v12"):
        recording.answer(QUESTION, ask=None)


@pytest.mark.parametrize(("data", "retention"), [(b"changed", "-1"), (b"request", "1000")])
def test_a_changed_question_or_setup_fails(path, data, retention):
    recording = Recording(path, is_live=False, setup={"retention.ms": retention})
    with pytest.raises(pytest.fail.Exception, match="--record-apache"):
        recording.answer(("Fetch v12", data), ask=None)
