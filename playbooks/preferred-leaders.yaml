name: preferred-leaders
description: |
  Make the preferred replicas leaders again, as after a restart of brokers.

  Waits first until every replica is in sync, since only in-sync replicas can lead.
steps:
  - name: every replica is in sync
    until: cluster.under_replicated == 0
    deadline: 10m
    otherwise: some replicas are still not in sync; `logctl partition list --under-replicated` shows them
  - name: elect the preferred leaders
    change: partition elect
    with: {preferred: true, everywhere: true}
  - name: the preferred replicas lead
    until: partitions.all(p, p.leader == p.replicas[0])
    deadline: 1m
    otherwise: some preferred replicas do not lead; run `logctl cluster health` to find stopped brokers and moves
