name: etcd-typescript
description: An etcd cluster from a TypeScript program
requiredPulumiVersion: ">=3.219.0"
runtime: nodejs

packages:
  etcd-component: ../../plugin
