name: own-program
description: An etcd cluster in a Pulumi program of your own
requiredPulumiVersion: ">=3.219.0"
runtime: python
