"""`make demo`: an introduction for new users. Nothing is canned: all output comes from the lab."""
