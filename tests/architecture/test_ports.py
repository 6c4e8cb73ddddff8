"""The ports that the test workers share."""

from support import ports


def test_a_search_for_ports_in_a_row_releases_incomplete_rows(monkeypatch):
    answers = iter([True, True, False] * 10)
    monkeypatch.setattr(ports, "_can_listen", lambda host, port: next(answers, True))
    before = set(ports._reservations)
    first = ports.free_ports_in_a_row(5)
    assert set(ports._reservations) - before == set(range(first, first + 5))
