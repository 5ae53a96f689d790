"""`muster data list` finds what AWS Backup has restored on an EFS file system."""

from types import SimpleNamespace

from data_cibs import create_cib
from muster.data import efs, kinds
from muster_common.model.cluster import ClusterState
from muster_common.model.placement import ClusterResource, ResourceState


def test_holder_lists_the_path_of_each_restored_directory(tmp_path, monkeypatch):
    store, top = tmp_path / "d", "aws-backup-restore_2027-01-31T10-00-00-000Z"
    for place in ("srv/db", f"{top}/srv/db", "aws-backup-restore_2027-02-01/other"):
        (store / place).mkdir(parents=True)
    cib, asked = create_cib("/srv/db", store=str(store)), {}
    mount = ClusterResource("d-mount", "ocf:heartbeat:Filesystem", "", ResourceState.STARTED, "b")
    state = ClusterState("a", True, ("a", "b"), (), (mount,), ())
    tools = SimpleNamespace(cib=lambda: cib, status=lambda: None)
    monkeypatch.setattr(efs, "MOUNTS", str(tmp_path))
    monkeypatch.setattr(efs, "pacemaker", lambda: tools)
    monkeypatch.setattr(efs.cluster_state, "read", lambda _: state)

    def run(kind, step, arguments, node=""):
        asked[step] = node
        return kinds.run_step(kind, step, arguments, print)

    [found] = efs.find(cib)
    notes = efs.list_points(SimpleNamespace(run=run), found).notes
    assert notes[1:] == [f'a restore of /srv/db is at path = "/{top}/srv/db"']
    assert asked["list-restores"] == "b"
