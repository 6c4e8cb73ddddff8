"""What `up` says when a gate refuses the plan that replicates the topics of a grown cluster."""

from __future__ import annotations

from unittest.mock import MagicMock, Mock

import pytest

from logctl.admin.contexts import session
from logctl.admin.moves.gates import ClosedGate, pass_gates
from logctl.admin.nodes import local_start
from logctl.common.errors import Declined


@pytest.mark.parametrize("detach", [True, False])
def test_the_override_is_an_option_of_the_printed_command(tmp_path, monkeypatch, detach):
    monkeypatch.setattr(session, "open_session", MagicMock())
    layout, flags, reporter = Mock(members=[Mock(port=1)] * 3), Mock(yes=True, detach=detach), Mock()

    def offer(*_):
        pass_gates([ClosedGate("disk", "not enough disk space")], ())

    try:
        local_start._replicate(tmp_path, layout, flags, "-b x:1", reporter, offer)
        said = reporter.note.call_args.args[0]
    except Declined as error:
        said = error.hint
    assert "add --allow" not in said
    assert "--allow disk" in said.split("`")[-2]
