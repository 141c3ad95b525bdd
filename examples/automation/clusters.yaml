# The arguments of each cluster, by its name. Production needs three nodes for each.
orders:
  nodes:
    - { seq: 1, address: 10.10.10.10 }
  version: 3.7.5
  backup: true
billing:
  nodes:
    - { seq: 1, address: 10.10.10.11 }
  version: 3.7.5
  backup: true
