"""The plan for the adoption of a running cluster, and refusals of the edits that it rules out.

One update with `etcd_adopt` runs these steps:

1. The checks before the update have each node inspect its etcd
   (`observe/existing_etcd/adoption.py`, `agent/adopt/discover.py`), look for reasons to refuse
   (`shared/adoption/adoption.py`), and complete the model (`adopted_cluster.py`).
2. The state records what was found (`resources/steps/adoption.py`).
3. The steps `claim` and `binary` (`agent/install/adoption.py`) copy the former files and programs.
   The member still runs under its former systemd unit.
4. `join` (`agent/lifecycle/switch.py`) restarts one member after another under our unit, with the
   same data. The first member saves a snapshot beforehand.
5. `rollout` (`agent/lifecycle/rollout.py`) restarts each member again, if the restart closes its
   peer port to the certificates of clients.
6. The state records the adoption as finished, and then `adopted` (`agent/install/adoption.py`)
   tells the nodes.

How to undo an adoption (`agent/install/hand_back.py`) depends on the step that it has reached:

- Step 1: nothing has changed.
- Steps 2 to 5: a destroy returns each member to its former unit, and deletes no data. A member that
  does not start in step 4 goes back at once.
- Step 6: a destroy deletes the data. To keep it, first run `etcd-node hand-back` on each member.

A member of another stack keeps its unit; see `agent/member/adopted/stack_takeover.py`.
"""
