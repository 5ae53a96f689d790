"""Replaces python3-systemd, which Red Hat does not build for Python 3.12 on RHEL 8 and 9.

Implements the three calls that musterd uses in pure Python, following sd_listen_fds(3),
sd_notify(3) and systemd's "Native Journal Protocol". Only the el8 package ships it, in muster's
private directory.
"""
