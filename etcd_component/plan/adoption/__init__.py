"""The plan for the adoption of a running cluster, and refusals of the edits that it rules out.

One update with `etcd_adopt` runs these steps:

1. The review has each node inspect its etcd (`observe/existing_etcd/adoption.py`,
   `agent/adopt/discover.py`), looks for obstacles (`shared/adoption/adoption.py`), and completes
   the model (`adopted_cluster.py`).
2. The state records what was found (`resources/steps/adoption.py`).
3. `claim` and `binary` (`agent/install/adoption.py`) copy the former files and programs. The member
   still runs under its former unit.
4. `join` (`agent/lifecycle/switch.py`) restarts one member after another under our unit, with the
   same data. The first one saves a snapshot before.
5. `rollout` (`agent/lifecycle/rollout.py`) restarts each again, if that closes its peer port to the
   certificates of clients.
6. The state records the end, and then `adopted` (`agent/install/adoption.py`) tells the nodes.

The way back, which `agent/install/hand_back.py` takes:

- From 1: nothing has changed.
- From 2 to 5: a destroy returns each member to its former unit, and deletes no data. A member that
  does not start in step 4 goes back at once.
- From 6: a destroy deletes the data. Run `etcd-node hand-back` on each member before it.

A member of another stack keeps its unit; see `agent/member/adopted/stack_takeover.py`.
"""
