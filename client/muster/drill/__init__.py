"""`muster drill`: a planned move, a killed service and a crashed node, under a polling client."""
