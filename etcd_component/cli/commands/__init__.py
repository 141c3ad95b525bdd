"""The commands of `etcd-cluster`, each in a module or a package. `cli/arguments.py` lists them."""
