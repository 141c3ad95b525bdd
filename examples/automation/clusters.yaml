# The arguments of each cluster, by its name. Production needs three nodes for each.
orders:
  nodes:
    - { seq: 1, address: 10.10.10.10 }
  backup: true
billing:
  nodes:
    - { seq: 1, address: 10.10.10.11 }
  backup: true
