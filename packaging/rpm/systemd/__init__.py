"""Stands in for python3-systemd, which Red Hat does not build for Python 3.12 on RHEL 8 and 9.

The three calls that musterd makes, in plain Python after sd_listen_fds(3), sd_notify(3) and
systemd's "Native Journal Protocol". Only the el8 package has it, in muster's private folder.
"""
