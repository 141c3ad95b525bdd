name: Bug report
description: Something fails, or does not do what the documentation says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        Do not describe a vulnerability here, because others can read issues.
        Answers may already be in docs/emergencies/troubleshooting.md.
  - type: textarea
    id: problem
    attributes:
      label: What happened
      description: The command that you ran, what it printed, and what you expected. Remove secrets and addresses.
      render: text
    validations:
      required: true
  - type: textarea
    id: log
    attributes:
      label: Debug log
      description: >-
        Repeat the command with `-v`, or with `ETCD_CLUSTER_LOG=FILE`, which also works for plain `pulumi`, and paste or attach the log.
        It has no secrets, but it names your hosts, users and paths.
  - type: textarea
    id: inventory
    attributes:
      label: Inventory
      description: The stack file without secrets, or the smallest part of it that shows the problem.
      render: yaml
  - type: textarea
    id: status
    attributes:
      label: Status
      description: The output of `etcd-cluster status ...`, if a cluster exists.
      render: text
  - type: input
    id: versions
    attributes:
      label: Versions
      description: The commit or release of this project, `pulumi version`, and the version of etcd.
      placeholder: 0.4.0, v3.274.1, etcd 3.6.14
    validations:
      required: true
  - type: input
    id: nodes
    attributes:
      label: Operating system and architecture of the nodes
      placeholder: Debian 12, amd64
    validations:
      required: true
