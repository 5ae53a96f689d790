"""The command line. For a fast start, only the commands that need a library load one."""
