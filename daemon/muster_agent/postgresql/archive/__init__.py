"""WAL and backups in S3."""
