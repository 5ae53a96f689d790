"""What the supervisor does: one module for each `Duty`."""
