name: etcd-hetzner
description: An etcd cluster in three locations of Hetzner. It never ran against Hetzner, only under mocks.
runtime:
  name: python
  options: { virtualenv: venv }
