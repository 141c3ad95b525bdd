name: own-program
description: An etcd cluster in a Pulumi program of your own
runtime: python
