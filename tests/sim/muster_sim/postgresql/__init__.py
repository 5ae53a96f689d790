"""Three real PostgreSQL agents, with models of their servers, their files and Pacemaker."""
