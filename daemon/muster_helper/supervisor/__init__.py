"""muster-supervisor: notices a hung or failed Pacemaker or Corosync, and recovers it."""
