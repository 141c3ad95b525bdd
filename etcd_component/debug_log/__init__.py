"""The debug log, which `-v` and ETCD_CLUSTER_LOG turn on.

Records also reach the logging handlers of a user's own program. No caller may therefore log
anything that could hold a secret: an input, a raw output, a payload or the text of an error.
"""
