"""`--cluster NAME`: status, history and checks from outside the cluster, through AWS."""
