name: drain-and-decommission
description: |
  Move a broker's replicas to the other brokers, then remove the broker from the cluster permanently.

  A node on this machine or in the inventory is stopped automatically. Stop any other node when the playbook asks, then
  continue with `logctl playbook resume last`.
parameters:
  node: {type: broker, description: The id of the broker to remove.}
  throttle: {type: text, description: "Replication limit per broker and second: 50MiB, auto or none.", default: auto}
  allow: {type: list, description: "Comma-separated safety checks that may fail, such as racks or disk.", default: []}
  data: {type: text, description: The data folder of a local node; by default your own data folder., default: null}
steps:
  - name: broker ${node} is running, or holds no replicas
    check: brokers.exists(b, b.id == node) || !partitions.exists(p, node in p.replicas)
    otherwise: >-
      broker ${node} is down; start the broker and run the playbook again, or copy its replicas to the other brokers
      with `logctl node decommission ${node} --drain`, or to a new broker with the playbook replace-dead-broker
  - name: no replica is missing
    check: cluster.under_replicated == 0
    otherwise: wait until every replica is in sync; `logctl cluster health` shows which are not
  - name: move the replicas of broker ${node} to the others
    when: >-
      brokers.exists(b, b.id == node) || node in cluster.missing_brokers
      || !runs.exists(r, r.playbook == 'drain-and-decommission' && r.state == 'done' && r.parameters.node == node)
    change: node drain
    with: {node: "${node}", throttle: "${throttle}", allow: "${allow}"}
  - name: broker ${node} holds no replicas
    until: "!partitions.exists(p, node in p.replicas)"
    deadline: 10m
    otherwise: a new topic was placed on broker ${node}; run the playbook again
  - name: take node ${node} out of the cluster
    change: node decommission
    with: {node: "${node}", data: "${data}", if_exists: true}
    undo: none
  # The step above only takes the vote from a voter that logctl cannot stop.
  - name: broker ${node} is stopped
    for_each: broker
    where: broker.id == node
    steps:
      - name: unregister broker ${node}
        change: node decommission
        with: {node: "${node}", data: "${data}"}
        undo: none
  - name: the cluster no longer expects node ${node}
    until: "!(node in cluster.missing_brokers) && !(node in cluster.voters)"
    deadline: 1m
    otherwise: node ${node} is still registered; see `logctl node list`, and run the playbook again
