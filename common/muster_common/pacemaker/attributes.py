"""Names in the CIB that one program of muster writes and another reads."""

ACKNOWLEDGED = "muster-acknowledged"
"""The node attribute with the time up to which the history is acknowledged.

`muster history --acknowledge` writes it, in seconds since 1970.
"""

LEAVES = "muster-leaves"
"""The node attribute by which root marks a member that is to leave (`muster leave` writes it)."""

ACCEPTS_LOSS = "muster-accepts-loss"
"""The node attribute with the request that may take the node's needed data away.

`--accept-data-loss` writes it; the value is a `muster_common.safety.last_copy.Request`.
"""

REBOOTS = "muster-reboots"
"""The node attribute with a planned reboot; the value is a `model.reboot_mark.RebootMark`."""

TAKEOVER = "muster-takeover"
"""The node attribute of a new member in a roll; the value is a `model.scaling_group.Takeover`."""

EDITION = "muster-edition"
"""The resource default with the cluster's edition; absent in the first edition."""

FALLBACK = "muster-fallback"
"""The resource default with `[fencing] fallback`; absent without one."""

ARMED = "muster-watchdog"
"""The permanent node attribute with the terms that a member has promised (`lease.Terms`)."""

UNARMED = "muster-unarmed"
"""The transient node attribute with the reason why a member is not armed."""

SAVED_AT = "muster-saved"
"""The permanent node attribute that a member changes to have every member write its CIB to disk."""

STOPPING = "muster-stopping"
"""The transient node attribute of a member that is about to stop Pacemaker, with the fallback."""

ASSUMED = "muster-assumed-"
"""With a node's name: the others' transient attribute with the times of its assumed fences."""

NOT_ASSUMED_AT = "muster-not-assumed"
"""The transient node attribute with the time of the fallback's last refusal on that node."""

UNDER_WAY = "muster-under-way-"
"""With `apply`, `drill` or `roll`: the transient node attribute with a `model.work_mark`."""

DRILL = "muster-drill"
"""The private attribute of the node that runs a drill: when its claim expires, and its name."""

DRILL_STOP = "muster-drill-stop"
"""That node's private attribute with the name of the drill that is to stop."""

DRILL_KILL = "muster-drill-kill"
"""The transient node attribute with a drill's `kill_request`, and then the supervisor's reply."""

DISK_STANDBY = "muster-disk-standby"
"""The transient node attribute of a member that has put itself on standby for a bad disk."""

KILLS = "muster-kills"
"""The transient node attribute with the latest kills of its units (`model.unit_reports`)."""

UNIT_NOTICES = "muster-units"
"""The transient node attribute with what its supervisor has noticed about the resources' units."""

SETTINGS_STAGE = "muster-settings-"
"""With a database's id: the transient node attribute with its settings' fingerprint and stage."""

SETTINGS_CONSENT = "muster-allow-pause-"
"""With a database's id: the transient node attribute with the fingerprint of the settings for
which its last standby may restart. `muster apply` writes it when its plan has said so."""

LACKS = "muster-lacks"
"""The transient node attribute with what its supervisor finds missing (`model.readiness`)."""

STRANDED = "muster-stranded"
"""The transient node attribute with its services that a fault leaves without a successor."""
