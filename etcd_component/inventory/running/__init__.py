"""The inventory that describes an etcd which runs already, for its adoption."""
