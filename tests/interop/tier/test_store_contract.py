"""What tiered storage relies on, for a bucket on a real S3 server."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clusters.seaweed import CREDENTIALS, READ_ONLY, SECRET_KEY, Seaweed, running_seaweed
from support.shared.tier_store_contract import REQUESTS, fault_of
from unit.tier.test_store_contract import (
    test_a_failing_source_leaves_the_old_object,
    test_an_object_of_several_parts_is_read_as_written,
    test_an_os_error_of_the_source_is_not_a_fault_of_the_store,
    test_deleted_objects_are_missing_and_may_be_deleted_again,
    test_listings_show_folders_and_objects_below_a_folder,
    test_ranges_are_short_where_the_object_ends,
    test_the_probe_leaves_nothing_behind,
    test_uploads_and_deletions_in_one_folder_may_run_at_once,
)

from logctl.tier import names
from logctl.tier.location import open_store
from logctl.tier.probe import probe
from logctl.tier.store import ObjectStore, StoreFault

__all__ = [
    "test_a_failing_source_leaves_the_old_object",
    "test_an_object_of_several_parts_is_read_as_written",
    "test_an_os_error_of_the_source_is_not_a_fault_of_the_store",
    "test_deleted_objects_are_missing_and_may_be_deleted_again",
    "test_listings_show_folders_and_objects_below_a_folder",
    "test_ranges_are_short_where_the_object_ends",
    "test_the_probe_leaves_nothing_behind",
    "test_uploads_and_deletions_in_one_folder_may_run_at_once",
]  # these run here too, with the `store` below


@pytest.fixture(scope="module")
def seaweed(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Seaweed]:
    with running_seaweed(tmp_path_factory.mktemp("seaweed")) as server:
        yield server


@pytest.fixture(params=["s3"])
def store(seaweed: Seaweed, tmp_path: Path) -> ObjectStore:
    return open_store(seaweed.url(f"a%20b/é/{tmp_path.name}"), CREDENTIALS)


@pytest.mark.parametrize("request_name", REQUESTS)
def test_a_missing_bucket_or_a_refusal_is_not_a_missing_object(seaweed: Seaweed, request_name: str) -> None:
    message = fault_of(request_name, open_store(seaweed.url(bucket="absent"), CREDENTIALS))
    assert ("refused an upload" if request_name == "put" else "does not exist") in message
    message = fault_of(request_name, open_store(seaweed.url(), CREDENTIALS | {names.S3_SECRET_KEY: f"{SECRET_KEY}x"}))
    assert ("refused" in message, SECRET_KEY in message, "\n" in message) == (True, False, False)


def test_credentials_that_only_read_fail_the_probe_and_deletions(seaweed: Seaweed) -> None:
    store = open_store(seaweed.url(), READ_ONLY)
    with pytest.raises(StoreFault, match="refused an upload"):
        probe(store)
    assert "refused a deletion" in fault_of("delete", store)
