# Add hcloud:token, s3AccessKey, s3SecretKey and backupPassphrase with `pulumi config set --secret`.
config:
  # The networks that may use SSH. Pulumi must run in one of them.
  etcd-hetzner:sshFrom: [203.0.113.7/32]
  etcd-hetzner:members:
    - { seq: 1, zone: fsn1, address: 10.0.1.11, size: ccx13 }
    - { seq: 2, zone: nbg1, address: 10.0.1.12, size: ccx13 }
    - { seq: 3, zone: hel1, address: 10.0.1.13, size: ccx13 }
  # Helsinki is far from the other two, so a leader there would slow every write.
  etcd-hetzner:leaderZone: fsn1
  # A private bucket that you have created in Hetzner's console.
  etcd-hetzner:bucket: my-etcd-backups
  etcd-hetzner:bucketLocation: hel1
