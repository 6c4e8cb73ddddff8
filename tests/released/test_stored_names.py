"""The plans and journals of every release can be resumed and undone, also those that no archive has."""

from released import stored_names


def test_every_stored_action_and_kind_of_resource_is_still_known() -> None:
    assert stored_names.recorded() - stored_names.present() == set()
