name: replace-dead-broker
description: |
  Reassign the replicas of a lost broker to a new broker, and unregister the lost broker.

  Start the new broker first, with another id. If the lost broker was a voter of the metadata quorum, another node must
  take over the vote. With an inventory, keep the lost machine listed: the playbook then restarts a spare broker as a
  controller, and gives it the vote. Without an inventory, start the new broker with `logctl node join --voter`.

  Partitions whose only replica was on the lost broker cannot be copied. The playbook then repairs all other partitions,
  names the lost partitions, and exits with 4. Until they have a leader or are deleted, the lost broker stays
  registered and keeps its vote; `logctl cluster quorum-remove` takes the vote earlier. A repetition is refused
  until then.
parameters:
  dead: {type: broker, description: The id of the broker that is lost.}
  new: {type: broker, description: The id of the replacement broker.}
  throttle: {type: text, description: "Replication limit per broker and second: 50MiB, auto or none.", default: auto}
  allow: {type: list, description: "Comma-separated safety checks that may fail, such as racks or disk.", default: []}
  fewer_voters: {type: boolean, description: Accept that no voter replaces a lost voter., default: false}
steps:
  - name: broker ${dead} is down
    check: "!brokers.exists(b, b.id == dead)"
    otherwise: broker ${dead} is running; remove a running broker with the playbook drain-and-decommission
  - name: broker ${dead} is the missing broker
    check: >-
      dead in cluster.missing_brokers || dead in cluster.voters
      || runs.exists(r, r.playbook == 'replace-dead-broker' && r.parameters.dead == dead)
    otherwise: the cluster has no broker ${dead}; `logctl node list` shows the brokers
  - name: broker ${new} is in the cluster
    until: brokers.exists(b, b.id == new)
    deadline: 2m
    otherwise: broker ${new} is not in the cluster; start the broker, and run the playbook again
  - name: a machine can take over the vote
    when: dead in cluster.voters && !fewer_voters && listed_nodes.exists(n, n.node == new)
    check: >-
      new in cluster.voters || size(cluster.voters) % 2 == 0 || size(cluster.possible_voters) > 0
      || listed_nodes.exists(n, n.node == dead)
      && listed_nodes.exists(n, n.may_vote && !(n.node in cluster.voters) && brokers.exists(b, b.id == n.node))
    otherwise: >-
      broker ${dead} was a voter, and no machine can take over the vote; keep the machine of broker ${dead} in the
      inventory, remove `roles` from the entry of broker ${new}, add a CONTROLLER listener if that entry has
      `listeners`, and run the playbook again; to continue without a new voter, add -p fewer_voters=true
  - name: the metadata quorum keeps its size
    when: dead in cluster.voters && !fewer_voters && !listed_nodes.exists(n, n.node == new)
    check: new in cluster.voters || size(cluster.voters) % 2 == 0 || size(cluster.possible_voters) > 0
    otherwise: >-
      broker ${dead} was a voter, and broker ${new} is not; start a replacement with `logctl node join --voter`, or
      list the machines of both brokers in the inventory; to continue without a new voter, add -p fewer_voters=true
  - name: copy the replicas of broker ${dead} to broker ${new}
    change: reassign execute
    with: {replace: ["${dead}=${new}"], throttle: "${throttle}", allow: "${allow}"}
    when: partitions.exists(p, dead in p.replicas)
    undo: none
  - name: unregister broker ${dead}
    change: node decommission
    with: {node: "${dead}", drain: true, if_exists: true}
    undo: none
  - name: elect the preferred leaders
    change: partition elect
    with: {preferred: true, everywhere: true}
  - name: broker ${dead} is gone, and broker ${new} is in sync
    until: >-
      !(dead in cluster.missing_brokers) && !(dead in cluster.voters)
      && partitions.all(p, !(new in p.replicas) || new in p.isr)
    deadline: 2m
    otherwise: the replacement is incomplete; see `logctl cluster health`, and run the playbook again
