"""A lab removes what it has created, and nothing else on the host."""

from muster_lab import cgroups, cleanup, layout, volumes


def test_foreign_cgroups_and_namespaces_with_its_prefix_stay(tmp_path, monkeypatch):
    own, removed = ["shop-i-0123456789abcdef0", "shop-vpc"], []
    for name in (*own, "shop-db", "shop-vpc2", "shop-i-o.slice"):
        (tmp_path / name).mkdir()
    monkeypatch.setattr(layout, "RUN", tmp_path / "run")
    monkeypatch.setattr(layout, "DISKS", tmp_path / "disks")
    monkeypatch.setattr(cleanup, "NETNS", tmp_path)
    monkeypatch.setattr(cgroups, "cgroup_hierarchies", lambda: [tmp_path])
    monkeypatch.setattr(cgroups, "end", removed.append)
    monkeypatch.setattr(cleanup, "run_now", lambda *words: removed.append(words[-1]))
    monkeypatch.setattr(volumes, "run_now", lambda *_: "")
    cleanup.sweep(layout.Layout("shop"))
    assert sorted(removed) == sorted(own * 2)


def test_loop_devices_are_found_behind_a_symbolic_link(tmp_path, monkeypatch):
    (tmp_path / "link").symlink_to(tmp_path / "large")
    monkeypatch.setattr(layout, "DISKS", tmp_path / "link")
    listed = f"own {tmp_path}/large/shop/volumes/a\nother {tmp_path}/large/shop2/volumes/a"
    monkeypatch.setattr(volumes, "run_now", lambda *_: listed)
    assert volumes.attached(layout.Layout("shop")) == ["own"]
