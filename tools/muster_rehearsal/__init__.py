"""The rehearsal: tries muster in an AWS account, and measures what the fake region assumes."""
