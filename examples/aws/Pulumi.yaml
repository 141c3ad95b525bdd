name: etcd-aws
description: An etcd cluster in three zones of AWS. It never ran against AWS, only under mocks.
requiredPulumiVersion: ">=3.219.0"
runtime:
  name: python
  options: { virtualenv: venv }
