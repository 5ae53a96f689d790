"""The command line: the entry point and the code shared by the commands."""
