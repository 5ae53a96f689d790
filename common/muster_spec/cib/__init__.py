"""Readers for the CIB, corosync.conf and crm_mon output, and formatting of pcs arguments."""
