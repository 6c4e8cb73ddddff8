name: add-broker-and-rebalance
description: |
  Move a fair share of the replicas and leaders to a new broker.

  Start the broker first, with `logctl node join` on this machine or with your own deployment tools. No partition
  ends up in fewer racks, which can limit the share.
parameters:
  node: {type: broker, description: The id of the new broker.}
  throttle: {type: text, description: "Replication limit per broker and second: 50MiB, auto or none.", default: auto}
  allow: {type: list, description: "Comma-separated safety checks that may fail, such as racks or disk.", default: []}
steps:
  - name: broker ${node} is in the cluster
    until: brokers.exists(b, b.id == node)
    deadline: 2m
    otherwise: broker ${node} is not in the cluster; start the broker, and run the playbook again
  - name: no replica is missing
    until: cluster.under_replicated == 0
    deadline: 10m
    otherwise: some replicas are not in sync; `logctl cluster health` shows them
  - name: move replicas to broker ${node}
    change: node fill
    with: {node: "${node}", throttle: "${throttle}", allow: "${allow}"}
  - name: elect the preferred leaders
    change: partition elect
    with: {preferred: true, everywhere: true}
  - name: broker ${node} leads its partitions
    until: partitions.all(p, p.replicas[0] != node || p.leader == node)
    deadline: 2m
    otherwise: broker ${node} does not lead all partitions that prefer it; see `logctl cluster health`
