"""Copies the primary as a standby's job does, and starts the copy beside it."""

import sys
from dataclasses import replace

sys.path.insert(0, "/usr/lib/muster/app")

from muster_agent.postgresql import pacemaker
from muster_agent.postgresql.replication import rebuild
from muster_agent.postgresql.server import Server
from muster_agent.postgresql.settings import configuration, startup
from muster_common.postgresql import options as postgresql_options

given = {"port": sys.argv[1], "directory": sys.argv[2]}
options = postgresql_options.parse(lambda name: given.get(name, ""), "db")
record = pacemaker.Pacemaker("db", "guest").read().record
server = Server("copy", "second", options)
server.run.mkdir(0o755)
for name in ("ca.crt", "tls.crt", "tls.key"):
    configuration.write_file(server, name, (server.run.with_name("db") / name).read_text())
print(rebuild.Rebuild(server, print).copy(record))
configuration.write_replication(server, "guest")
startup.start(Server("copy", "second", replace(options, port=5432)), reads_archive=False)
