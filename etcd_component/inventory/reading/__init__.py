"""Reading an inventory as Ansible does: YAML files, groups, hosts and their variables."""
