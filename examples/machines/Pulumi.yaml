name: machines
description: Machines, and an etcd cluster on them, in one program
requiredPulumiVersion: ">=3.219.0"
runtime: python
