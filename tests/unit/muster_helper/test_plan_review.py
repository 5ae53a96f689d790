"""Which changes of a plan need the consent of the node that has the store."""

import time
from dataclasses import replace
from types import SimpleNamespace
from xml.etree.ElementTree import XML

import pytest
from tests.unit.muster_helper.test_fresh_starts import (
    ENTRY,
    MISSING,
    MOUNTED,
    PATH,
    assert_refused,
    spec,
)
from tests.unit.muster_helper.test_fresh_starts import cluster as cluster

from data_cibs import create_cib, write_entry
from muster_common.messages.stores import data as messages
from muster_common.model.config_diff import Part, Place
from muster_common.records import data_ledger
from muster_common.records.data_ledger import FreshStart
from muster_common.records.data_query import StoreReply
from muster_helper.cluster import store_query
from muster_helper.maintenance import fresh_starts

UNUSED = StoreReply({}, ("/db",))


@pytest.mark.parametrize("option", ["store", "directory", "path", "fresh_start"])
def test_option_that_places_the_data_needs_consent(cluster, option):
    cluster.reply, place = MISSING, Place("resource", "d-db-copy", Part.OPTION, option)
    assert_refused(messages.FILES_MISSING, cluster.review, create_cib("/db"), place)


def test_new_directory_needs_consent(cluster):
    cluster.reply, place = MISSING, Place("resource", "d-new-copy", Part.AGENT)
    assert_refused(messages.FILES_MISSING, cluster.review, create_cib("/db", "/new"), place)


def test_other_change_of_the_mount_does_not_excuse_the_question(cluster):
    cluster.reply, other = MISSING, Place("resource", "d-mount", Part.OPTION, "options")
    wanted = create_cib("/db", path="/new")
    assert_refused(messages.FILES_MISSING, cluster.review, wanted, PATH, other)


@pytest.mark.parametrize(("old", "new"), [("Started", "Starting"), ("d-mount", "other")])
def test_node_without_the_mount_cannot_vouch_for_the_store(cluster, old, new):
    cluster.cluster, cluster.reply = XML(MOUNTED.replace(old, new)), UNUSED
    [doubt] = cluster.review(create_cib("/db", path="/new"), PATH).differences
    assert "cannot be examined" in doubt.wanted
    assert_refused(messages.DIRECTORY_ABANDONED, cluster.review, create_cib())
    assert_refused(messages.DIRECTORY_ABANDONED, fresh_starts.release, cluster, spec(), ["d-db"])


@pytest.mark.parametrize("seconds", [200, -200])
def test_earlier_consent_expires_and_never_counts_for_a_prune(cluster, monkeypatch, seconds):
    cluster.reply = UNUSED
    cluster.review(create_cib())
    cluster.reply = StoreReply({})
    assert_refused(messages.DIRECTORY_ABANDONED, fresh_starts.release, cluster, spec(), ["d-db"])
    clock = SimpleNamespace(time=lambda: time.time() + seconds, monotonic=time.monotonic)
    monkeypatch.setattr(store_query, "time", clock)
    assert_refused(messages.DIRECTORY_ABANDONED, cluster.review, create_cib())


def test_directory_without_its_mount_is_not_given_up_on_the_holders_word(cluster):
    cluster.cib, cluster.reply = create_cib(), UNUSED
    write_entry(cluster.cib, ENTRY)
    assert_refused(messages.DIRECTORY_ABANDONED, cluster.review, create_cib())


def test_request_is_shown_and_takes_effect_only_once_the_mount_goes(cluster):
    review = cluster.review(create_cib(), given=spec(db="one"))
    assert (len(review.differences), review.given_up) == (1, [])
    cluster.cib = create_cib("/other")
    write_entry(cluster.cib, ENTRY)
    review = cluster.review(create_cib("/other"), given=spec(db="one"))
    [entry] = data_ledger.read(review.add_input(cluster.cib)).values()
    assert (review.keys, entry.is_given_up, entry.is_unspent("one")) == (("resource",), True, False)


def test_used_request_gives_up_nothing(cluster):
    write_entry(cluster.cib, replace(ENTRY, requests=(FreshStart("one", 1, ""),)))
    given = spec(db="one")
    assert_refused(messages.DIRECTORY_ABANDONED, cluster.review, create_cib(), given=given)
    assert_refused(messages.DIRECTORY_ABANDONED, fresh_starts.release, cluster, given, ["d-db"])
