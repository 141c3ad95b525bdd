"""The phases of an update. `ClusterResources` calls them in order.

A phase is a function that registers resources. It takes the resources that it must wait for, and
returns those that it has registered. Pulumi runs resources in parallel unless one waits for
another, so the arguments determine the order on the nodes, not the order of the calls.

The steps of a restore are passed separately, as `restore_steps`, and that list is empty in every
other update. So a resource that exists in every update waits for them with `ordering.after`, which
records no dependency. A recorded dependency would vanish in the next update, which would change
that resource in the state.
"""
