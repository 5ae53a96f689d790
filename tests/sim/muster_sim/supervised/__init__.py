"""The real loop and duties of each supervisor, on a model of Pacemaker and its nodes."""
