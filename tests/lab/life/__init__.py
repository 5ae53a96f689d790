"""One cluster's life. The files share it and run in the order of their names."""
