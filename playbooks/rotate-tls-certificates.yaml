name: rotate-tls-certificates
description: |
  Install new certificates on the machines of all nodes, and restart one after the other, the active controller last.

  The context's inventory must list each node's machine with its node id. The command in the parameter `install`
  runs on each machine, such as certbot or a copy from a vault. Certificates of the old and the new authority must be
  trusted while both are in use. For nodes from `logctl node install --secure`, run `logctl node renew-certificates`.
  The run stops at the first node that serves the same certificate after its restart. A repeated run restarts no
  node that an earlier run from this computer has given the same certificate.
  A warning names each node whose certificate cannot be read, such as a controller that is no broker.
  A restart that would make partitions unreadable or refuse writes is refused without `-p blocking=true`.
parameters:
  install:
    type: list
    description: "The command that installs the new certificate: its program and arguments, separated by commas."
  nodes: {type: list, description: "Ids of the remaining nodes, if some are done; by default all nodes.", default: []}
  blocking:
    type: boolean
    description: Restart a node even if partitions become unreadable or refuse writes meanwhile.
    default: false
  node_timeout:
    type: duration
    description: Longest time for the install command, for a node to restart, and then to catch up without progress.
    default: 15m
steps:
  - name: no replica is missing
    check: cluster.under_replicated == 0 && size(cluster.missing_brokers) == 0
    otherwise: cannot restart brokers while replicas are missing; run `logctl cluster health` for details
  - name: install, restart and check each node's certificate
    change: node restart
    with:
      nodes: ${nodes}
      rolling: ${size(nodes) == 0}
      before: ${install}
      expect_new: certificate
      blocking: ${blocking}
      node_timeout: ${node_timeout}
    undo: none
  - name: every replica is in sync
    until: cluster.under_replicated == 0 && cluster.offline_partitions == 0
    deadline: 10m
    otherwise: some replicas are not back in sync; run `logctl cluster health` for details
  - name: elect the preferred leaders
    change: partition elect
    with: {preferred: true, everywhere: true}
