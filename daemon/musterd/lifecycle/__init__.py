"""Pure logic for a node's next step: founding, joining and leaving a cluster."""
