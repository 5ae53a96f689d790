"""Paths that several programs use. They are plain strings, because pathlib is slow to import."""

SPEC_FILE = "/etc/muster/muster.toml"
INHERITED_FILE = "/etc/muster/inherited.json"  # the members' tags and user data, if they differed
USER_DATA_FILE = "/run/muster/user-data.toml"
TOKEN_FILE = "/etc/muster/token"  # noqa: S105 (the default of `[secret] path`)
TIME_SCALE_FILE = "/etc/muster/time-scale"  # only on test clusters
RECORD_FILE = "/var/lib/musterd/record.json"
HELPER_STATE = "/var/lib/muster-helper"
KEPT_USER_DATA = f"{HELPER_STATE}/user-data/kept.toml"  # `USER_DATA_FILE` at the last upgrade
WATCHDOG_STATE, WATCHDOG_RUN = "/var/lib/muster-watchdog", "/run/muster-watchdog"
REMOTE_WITHDRAWN = "remote-withdrawn"  # a mark in `HELPER_STATE`
GUARD_STAMP = "/run/muster-imds-guard/loaded"  # what the rules allow; absent while the unit is off
CRM_MON_FILE = "/run/muster-watch/crm_mon.xml"
PENDING_STOPS_FILE = "/run/muster-supervisor/pending-stops"  # the members that EC2 is stopping
ALERT_PROGRAMS = "/usr/libexec/muster/muster-alert-"  # the kind follows

COROSYNC_CONF = "/etc/corosync/corosync.conf"
COROSYNC_KEY = "/etc/corosync/authkey"
HOSTS_FILE = "/etc/hosts"
PATCH_PROGRAM = "/usr/libexec/muster/muster-patch"
CIB_FILE = "/var/lib/pacemaker/cib/cib.xml"
