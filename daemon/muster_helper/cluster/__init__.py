"""Access to the configuration and state of Corosync, Pacemaker and pcs."""
