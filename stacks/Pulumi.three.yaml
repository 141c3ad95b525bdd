# yaml-language-server: $schema=../docs/schema/stack.json
# Three members: one may be lost.
# The addresses are those of the lab, which `make up` starts. For a preview without machines, run `make try`.
# The passphrase is "lab". It is public, so a stack file for machines of your own must not have this line.
encryptionsalt: v1:p6u+v/jV0TY=:v1:kjmHzk6mumJ1BTEt:VFvA9wgagJtRdP2mME7nIZ94xNEMjA==
config:
  etcd:inventory:
    etcd:
      hosts:
        10.10.10.10: { etcd_seq: 1 }
        10.10.10.11: { etcd_seq: 2 }
        10.10.10.12: { etcd_seq: 3 }
      vars:
        etcd_cluster: etcd
        etcd_version: 3.7.5
        etcd_backup: true
        etcd_defrag: true
