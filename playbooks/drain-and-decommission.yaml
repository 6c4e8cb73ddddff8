name: drain-and-decommission
description: |
  Take a broker out of the cluster for good: its replicas move to the others first.

  A node of this machine is stopped. One that runs elsewhere must be stopped there when the playbook says so; then
  `logctl playbook resume last` goes on.
parameters:
  node: {type: broker, description: The id of the broker that leaves.}
  throttle: {type: text, description: "What each broker may send and take for it a second: 50MiB, auto or none.", default: auto}
  data: {type: text, description: The data folder of the node if it runs here; yours if it is not given., default: null}
steps:
  - name: no replica is missing
    check: cluster.under_replicated == 0
    otherwise: wait until every replica is in sync; `logctl cluster health` shows which are not
  - name: move the replicas of broker ${node} to the others
    change: node drain
    with: {node: "${node}", throttle: "${throttle}"}
  - name: broker ${node} holds nothing
    until: "!partitions.exists(p, node in p.replicas)"
    deadline: 10m
  - name: take node ${node} out of the cluster
    change: node decommission
    with: {node: "${node}", data: "${data}"}
    undo: none
