"""One module per verb: `configure(parser)` declares the options, `run(options, context)` runs."""
