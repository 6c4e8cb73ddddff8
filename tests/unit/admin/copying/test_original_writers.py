"""The producers of the originals of dead letters, which distinguish twins from a record that has failed again."""

from support.fakes.scripted import ScriptedCluster
from support.fakes.scripted_logs import ScriptedLogs

from logctl.admin.copying.original_writers import original_writers
from logctl.admin.copying.origins import RecordOrigin
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster


def test_each_offset_gets_the_producer_of_its_batch_and_a_gap_or_a_marker_gets_none():
    with ScriptedCluster(1, topics={"t": [1]}) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        [log] = ScriptedLogs(scripted).partitions
        log.add(b"0", b"1", producer_id=7, transactional=True)
        log.end_transaction(7, commit=True)
        log.end += 1
        log.add(b"4", producer_id=8)
        log.add(b"5", producer_id=9)
        originals = [(RecordOrigin("t", 0), offset, -1) for offset in range(6)]
        found = original_writers(Cluster(client), originals, Deadline(10))
    assert {original[1]: writer[0] for original, writer in found.items()} == {0: 7, 1: 7, 4: 8, 5: 9}
