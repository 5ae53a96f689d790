"""Messages about AWS, fencing and the loss of a host or zone."""
