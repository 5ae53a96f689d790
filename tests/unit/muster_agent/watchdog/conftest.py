"""A node whose files are below a temporary directory; no test here can reach a real device."""

import pytest

from watchdog_node import Node


@pytest.fixture
def node(tmp_path, monkeypatch):
    return Node(tmp_path, monkeypatch)


@pytest.fixture
def armed(node):
    node.promise.reconcile()
    return node
