name: machines
description: Machines, and an etcd cluster on them, in one program
runtime: python
