name: Bug report
description: A wrong result, a false alarm or a dead end. For a vulnerability, follow SECURITY.md instead.
body:
  - type: textarea
    attributes:
      label: Command and output
      description: Add `--trace` if a request fails. The trace has no secrets or records, but names your brokers.
      render: text
    validations:
      required: true
  - type: textarea
    attributes:
      label: Expected result
    validations:
      required: true
  - type: input
    attributes:
      label: Version and system
      description: The output of `logctl --version`, and your operating system.
    validations:
      required: true
  - type: input
    attributes:
      label: Cluster
      placeholder: Apache Kafka 4.3.1, three brokers, SASL_SSL
