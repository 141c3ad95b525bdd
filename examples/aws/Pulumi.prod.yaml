# Add the secret with `pulumi config set --secret backupPassphrase`.
config:
  aws:region: eu-central-1
  # The networks that may use SSH. Pulumi must run in one of them.
  etcd-aws:sshFrom: [203.0.113.7/32]
  etcd-aws:subnets:
    eu-central-1a: 10.0.1.0/24
    eu-central-1b: 10.0.2.0/24
    eu-central-1c: 10.0.3.0/24
  etcd-aws:members:
    - { seq: 1, zone: eu-central-1a, address: 10.0.1.10, size: m7i.large }
    - { seq: 2, zone: eu-central-1b, address: 10.0.2.10, size: m7i.large }
    - { seq: 3, zone: eu-central-1c, address: 10.0.3.10, size: m7i.large }
  etcd-aws:leaderZone: eu-central-1a
