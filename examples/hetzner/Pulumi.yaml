name: etcd-hetzner
description: An etcd cluster in three locations of Hetzner. It never ran against Hetzner, only under mocks.
requiredPulumiVersion: ">=3.219.0"
runtime:
  name: python
  options: { virtualenv: venv }
