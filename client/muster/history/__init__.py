"""Cluster history: failovers and their stages, fences, promotions and planned moves."""
