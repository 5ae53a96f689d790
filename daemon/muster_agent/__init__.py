"""The resource agents, the fence agents and the watchdog, with the modules that they share."""
