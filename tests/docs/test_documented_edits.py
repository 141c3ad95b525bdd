"""The slow tests on nodes still find their edits in the manual."""

from tests.live.documented_edits import edits_for_certificate_logins


def test_certificate_logins_take_a_rotation_of_the_ca_and_one_more_update():
    assert edits_for_certificate_logins() == [
        {"etcd_cert_logins": "prepare", "etcd_ca_trusted": [1, 2], "etcd_ca_signing": 1},
        {"etcd_ca_signing": 2},
        {"etcd_ca_trusted": [2]},
        {"etcd_cert_logins": True},
    ]
