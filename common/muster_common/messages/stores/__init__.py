"""Messages about disks, databases and backups."""
