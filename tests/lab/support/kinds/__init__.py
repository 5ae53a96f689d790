"""The kinds of shared clusters; see `clusters.Kind`."""
