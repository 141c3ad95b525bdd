"""The log of `-v` and ETCD_CLUSTER_LOG.

Records also reach a user's own handlers, so no caller may log an input, a raw output, a payload or
the text of an error.
"""
