"""The phases of an update. `ClusterResources` calls them in order.

A phase is a function that registers resources. It takes the resources that it must wait for, and
returns those that it has registered. Pulumi runs resources in parallel unless one waits for
another, so the arguments determine the order on the nodes, not the order of the calls.

The steps of a restore are passed separately, as `restored`. Only the update that restores has them
in that list, so a resource of every update waits for them with `ordering.after`. A dependency on
them would make the next update change that resource in the state.
"""
