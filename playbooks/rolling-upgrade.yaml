name: rolling-upgrade
description: |
  Install a new version on the machines of all nodes, and restart one after the other, the active controller last.

  The context's inventory must list each node's machine with its node id. The command in the parameter `install`
  is run on each machine. Nodes from `logctl node install` can take `executable` or `kafka_home` instead: their new
  version is verified, and a rollback restores the previous version.
  With `install`, the run stops at the first logctl node that keeps the build which all nodes had. Without
  `release`, a repeated run restarts no logctl node that an earlier run from this computer has given the same build.
  Apache Kafka reports no patch release, so a warning names each node whose upgrade cannot be verified.
  Feature levels are raised at the end, if a release is given. The nodes may then keep their builds, as in a second
  pass, but the run fails unless they all support that release.
  A restart that would make partitions unreadable or refuse writes is refused without `-p blocking=true`.
parameters:
  install:
    type: list
    description: "The command that installs the new version: its program and arguments, separated by commas."
    default: null
  executable: {type: text, description: The new single-file logctl executable on this machine., default: null}
  kafka_home: {type: text, description: The folder of the new Apache Kafka on each machine., default: null}
  release:
    type: text
    description: Raise the feature levels to this Kafka release, such as 4.4, after the upgrade; by default they stay.
    default: null
  blocking:
    type: boolean
    description: Restart a node even if partitions become unreadable or refuse writes meanwhile.
    default: false
  node_timeout:
    type: duration
    description: Longest time for the install command, for a node to restart, and then to catch up without progress.
    default: 15m
steps:
  - name: the new version is named
    check: (install == null) != (executable == null && kafka_home == null)
    otherwise: give either the parameter install, or executable and kafka_home (one or both)
  - name: no replica is missing
    check: cluster.under_replicated == 0 && size(cluster.missing_brokers) == 0
    otherwise: cannot restart brokers while replicas are missing; run `logctl cluster health` for details
  - name: install, restart and check each node's version
    change: node restart
    with:
      rolling: true
      before: ${install}
      expect_new: "${release == null ? 'version' : null}"
      blocking: ${blocking}
      node_timeout: ${node_timeout}
    when: install != null
    undo: none
  - name: upgrade one node after the other
    change: node upgrade
    with:
      rolling: true
      executable: "${executable}"
      kafka_home: "${kafka_home}"
      blocking: "${blocking}"
      node_timeout: "${node_timeout}"
    when: install == null
  - name: every replica is in sync
    until: cluster.under_replicated == 0 && cluster.offline_partitions == 0
    deadline: 10m
    otherwise: some replicas are not back in sync; run `logctl cluster health` for details
  - name: elect the preferred leaders
    change: partition elect
    with: {preferred: true, everywhere: true}
  - name: the nodes of each engine report one version
    check: >-
      ['logctl', 'apache'].all(e, size(node_versions.filter(v, v.engine == e).map(v, v.version).distinct()) <= 1)
    otherwise: some nodes were not upgraded; `logctl node list -o wide` shows their versions
  - name: raise the feature levels
    change: cluster feature-upgrade
    with: {release: "${release}"}
    when: release != null
