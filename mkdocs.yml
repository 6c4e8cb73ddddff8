site_name: logctl
site_description: A Kafka broker and an administration suite for any Kafka cluster
site_dir: build/site

# The theme that comes with MkDocs, without its highlighter, which the browser would fetch from another host.
theme:
  name: mkdocs
  highlightjs: false
  nav_style: dark
  color_mode: auto
  user_color_mode_toggle: true
extra_css: [site.css]

validation:
  omitted_files: warn
  unrecognized_links: warn
  anchors: warn

# Their index pages link to these.
not_in_nav: |
  /reference/cli/*.md
  /internals/decisions/0*.md

nav:
  - Home: index.md
  - Getting started:
      - getting-started/install.md
      - getting-started/first-cluster.md
      - getting-started/tutorial.md
      - getting-started/dashboard.md
  - Guides:
      - guides/existing-cluster.md
      - guides/take-over.md
      - guides/troubleshooting.md
      - guides/tunnels.md
      - guides/hosted.md
      - The six duties:
          - guides/topics.md
          - guides/moving-data.md
          - guides/quotas.md
          - guides/acls.md
          - guides/compaction.md
          - guides/lag.md
          - guides/replay.md
          - guides/find-a-record.md
          - guides/export-and-load.md
          - guides/dead-letters.md
          - guides/history.md
      - Automation:
          - guides/playbooks.md
          - guides/python.md
          - guides/state-files.md
          - guides/strimzi-topicctl.md
          - guides/rules.md
          - guides/team.md
          - guides/testing.md
      - Running clusters:
          - guides/clusters.md
          - guides/remote.md
          - guides/containers.md
          - guides/security.md
          - guides/notifications.md
          - guides/monitoring.md
          - guides/power-cut.md
          - guides/quorum-recovery.md
          - guides/upgrading.md
          - guides/apache-kafka.md
          - guides/accidents.md
          - guides/tiered-storage.md
          - guides/mirror.md
      - The platform:
          - guides/transactions.md
          - guides/job-queue.md
          - guides/streams.md
          - guides/schemas.md
          - guides/connect.md
          - guides/sql.md
          - guides/flink.md
          - guides/services.md
  - Reference:
      - reference/cli.md
      - reference/glossary.md
      - reference/python.md
      - reference/guarantees.md
      - reference/limits.md
      - reference/systems.md
      - reference/rights.md
      - reference/performance.md
      - reference/comparison.md
      - Administration:
          - reference/contexts.md
          - reference/changes.md
          - reference/refusals.md
          - reference/journal.md
          - reference/dashboard.md
          - reference/health.md
          - reference/review.md
          - reference/past-changes.md
          - reference/notifications.md
          - reference/lag.md
          - reference/history.md
          - reference/search.md
          - reference/record-copy.md
          - reference/reassignment.md
          - reference/compaction.md
          - reference/state-files.md
          - reference/playbooks.md
          - reference/apache-scripts.md
      - Nodes:
          - reference/nodes.md
          - reference/settings.md
          - reference/containers.md
          - reference/security.md
          - reference/tiered-storage.md
          - reference/metrics.md
          - reference/files.md
          - reference/protocol.md
      - Backups:
          - reference/backup.md
          - reference/restore-settings.md
          - reference/closed-topics.md
      - The platform:
          - reference/services.md
          - reference/mirror.md
          - reference/schemas.md
          - reference/connect.md
          - reference/sql-adhoc.md
          - reference/ksql.md
  - Internals:
      - internals/architecture.md
      - internals/folders.md
      - internals/fault-testing.md
      - internals/releasing.md
      - internals/benchmarks.md
      - internals/decisions/README.md
