"""The supervisor's part in the guard of the metadata service."""
