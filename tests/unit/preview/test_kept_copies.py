"""A preview that deletes data names the copies that stay, and a create says where backups go."""

from etcd_component.model import Backup, BackupTarget
from etcd_component.preview.changes.summary import summarize
from etcd_component.preview.removals import describe_leaving
from etcd_component.state.last_update import LastUpdate
from tests.unit.helpers.model.models import THREE, etcd, with_instance
from tests.unit.helpers.plan.plans import stack_plan_of
from tests.unit.helpers.state.exported import stack_of
from tests.unit.helpers.state.states import after_update_to, created

S3 = {"url": "https://s3.example.com", "bucket": "vault", "prefix": "etcd/", "access_key": "KEY"}
SFTP = {"host": "files.example.com", "user": "etcd", "directory": "/srv/etcd"}
BACKUP = Backup(
    targets=(
        BackupTarget("cloud", "s3", S3, {"secret_key": "SECRET"}),
        BackupTarget("files", "sftp", SFTP, {"private_key": "SECRET"}),
        *Backup().targets,
    )
)
ELSEWHERE = "https://s3.example.com/vault/etcd and etcd@files.example.com:/srv/etcd"


def leaving(before, *after):
    previous = created(before)
    plans = stack_plan_of(previous, *after).clusters if after else ()
    return ". ".join(describe_leaving(stack_of(previous), plans))


def test_a_destroy_names_each_target_and_how_to_empty_it():
    text = leaving(etcd(THREE, backup=BACKUP))
    assert "Backups stay in /var/backups/etcd on each voter; to delete them, run there" in text
    assert "`find /var/backups/etcd/ -maxdepth 1 -name 'etcd-????????T*-" in text
    assert f"Backups stay in {ELSEWHERE}; to delete them, remove the files named" in text
    assert "KEY" not in text
    assert "SECRET" not in text


def test_a_removal_never_advises_deleting_the_backups_of_the_other_members():
    text = leaving(etcd(THREE, backup=BACKUP), etcd({1: 10, 2: 11}, backup=BACKUP))
    assert "in /var/backups/etcd on etcd-3; to delete them, unless other members share" in text
    assert text.endswith(f"The cluster keeps its backups in {ELSEWHERE}")


def test_a_learner_leaves_no_backups_on_its_node():
    before = with_instance(etcd(THREE, backup=Backup()), 3, learner=True)
    assert "Backups" not in leaving(before, etcd({1: 10, 2: 11}, backup=Backup()))


def test_a_state_without_its_secrets_gives_no_command_that_could_match_another_stack():
    _, text = describe_leaving(stack_of(after_update_to(etcd(THREE, backup=Backup()))))
    assert text.endswith("/var/backups/etcd on each voter; the uninstall prints how to delete them")


def test_a_create_says_where_its_backups_go():
    text = summarize(stack_plan_of(LastUpdate(), etcd(THREE, backup=BACKUP))).text
    assert text.endswith(
        "; unencrypted backups go to /var/backups/etcd on the nodes, https://s3.example.com/vault"
        "/etcd and etcd@files.example.com:/srv/etcd."
    )
