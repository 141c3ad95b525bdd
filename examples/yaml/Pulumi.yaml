name: etcd-yaml
description: An etcd cluster from a Pulumi YAML program
requiredPulumiVersion: ">=3.219.0"
runtime: yaml

packages:
  etcd-component: ../../plugin

config:
  address:  # pulumi config set address 10.10.10.10
    type: string

resources:
  etcd:
    type: etcd-component:Cluster
    properties:
      nodes:  # Production needs three.
        - seq: 1
          address: ${address}
      version: 3.7.5
      clients:
        pg-main:
          kind: patroni
          prefix: /pg/main/
      backup:
        keepDaily: 14

outputs:
  endpoints: ${etcd.endpoints}
  patroni: ${etcd.clients["pg-main"].patroniYml}
