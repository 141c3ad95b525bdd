name: etcd-aws
description: An etcd cluster in three zones of AWS. It never ran against AWS, only under mocks.
runtime:
  name: python
  options: { virtualenv: venv }
