"""The plan for CAs, certificates and revocations, and refusals of edits that would break TLS.

A rotation from CA 1 to CA 2 takes three updates, because etcd reads its CAs only when it starts:

1. `etcd_ca_trusted: [1, 2]` with `etcd_ca_signing: 1`. `resources/steps/pki.py` creates CA 2, `tls`
   (`agent/pki/tls.py`) installs both CAs, and `rollout` (`agent/lifecycle/rollout.py`) restarts one
   member after another. The way back is to undo the edit, because nothing is signed by CA 2 yet.
2. `etcd_ca_signing: 2`. `certificates.py` plans new certificates, and `tls` tries them against the
   members (`agent/pki/certificate_trial.py`) and installs them without a restart. The way back is
   `etcd_ca_signing: 1`, after which the clients need new files again.
3. `etcd_ca_trusted: [2]`. `tls` and `rollout` run as in step 1, and Pulumi then deletes CA 1 with
   its key. Until that deletion, the way back is to undo the edit. Afterwards there is none.

`resources/steps/phases/credentials.py` records each finished step. `ca_rotation.py` refuses an edit
that skips one, with the advice of `rotation_steps.py`. In steps 2 and 3,
`resources/guards/trust_change.py` stops the update if it sees that Patroni lacks its new files.
"""
