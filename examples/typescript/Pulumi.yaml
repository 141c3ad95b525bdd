name: etcd-typescript
description: An etcd cluster from a TypeScript program
runtime: nodejs

packages:
  etcd-component: ../../plugin
