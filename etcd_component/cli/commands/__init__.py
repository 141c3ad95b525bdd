"""The commands of `etcd-cluster`, each a module or a package. `cli/command_table.py` lists them."""
