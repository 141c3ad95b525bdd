"""The cells of `dev/pairs/run` that the slow tests run."""

SAMPLE = (
    "created:upgrade@before-etcd-2-rollout:revert",
    "created:downgrade@before-etcd-2-rollout+nospace-history:revert",
)
