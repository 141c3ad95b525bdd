"""The command lines of `pulumi` and `etcd-cluster`, and the messages that pass between them."""
