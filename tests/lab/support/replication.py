"""Signs of PostgreSQL's copies and backups, on a shared cluster."""

from kinds.databases import ARCHIVE

COPIED = "copying the database"  # in the journal


def await_backup(db):
    """Wait until the archive has its first backup."""
    listing = ("s3", "ls", "--recursive", ARCHIVE)
    db.until(lambda: "backup.history" in db.lab.aws(*listing, check=False).stdout, "a backup")
