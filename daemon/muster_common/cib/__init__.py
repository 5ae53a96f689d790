"""Pacemaker's and Corosync's own formats: readers for the CIB, corosync.conf and crm_mon; pcs."""
