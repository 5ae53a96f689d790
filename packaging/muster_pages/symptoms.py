"""The first part of docs/troubleshooting.md: from a symptom to its cause.

Message codes stand in parentheses; a test checks that the catalogue has each.
"""

SYMPTOMS = """## Symptoms

### The address did not move

Run `muster status` on a surviving member. The first row that applies is the cause.

| status shows | cause | what to do |
|---|---|---|
| no quorum (`cluster-not-quorate`) | too few members are left | see [no quorum](#no-quorum) |
| the old holder is not fenced yet (`member-unclean`, `fence-awaits-ec2`, `fence-failing`) | \
it may still be running, so Pacemaker starts nothing elsewhere | \
[end the fence](recovery.md#when-ec2-cannot-stop-a-node) |
| a hang (`member-hung`, `stack-hung`) | Pacemaker does not respond on a node | \
wait a minute for [the supervisor](automatic-recovery.md#a-hung-or-failed-pacemaker), \
or read why it holds back |
| maintenance mode or an unmanaged resource (`maintenance-mode`, `resource-unmanaged`) | \
failover is turned off | `sudo muster maintenance off`, or `sudo pcs resource manage RESOURCE` |
| a stopped resource (`resource-not-running`) | it failed to start on each node, or standby and \
constraints leave it no node | `sudo pcs status --full` has the agent's error. For the address, \
`muster doctor` tests the role and the tags |
| the address is started but unreachable (`address-unreachable`) | a firewall or a route on its \
node drops the traffic | status says [why it stays](automatic-recovery.md#an-unreachable-address) |
| Pacemaker, EC2 and the kernel disagree (`address-views-differ`) | something else moved it, or \
configured it on a second node | see [other programs](operations.md#other-programs) |
| no problem, but the service does not answer | its process runs, and nothing tests more | \
add a [health check](health-checks.md) |

If it moved, and only clients outside the VPC miss an overlay address, they need a route to it or \
a [load balancer](aws.md).

### A node is fenced repeatedly

From the fourth fence in a row, muster pauses before it starts the node \
(`member-restart-paused`). `sudo muster history` on another member shows each fence. Then read \
the end of the fenced node's previous boot with `sudo journalctl -b -1 -e`, or its console with \
`aws ec2 get-console-output --instance-id ID --latest`.

| evidence | cause | what to do |
|---|---|---|
| the journal ends abruptly, or the console shows a panic | the node crashed or hung | look for \
memory exhaustion; replace the instance if its host is at fault |
| Corosync logs that it was not scheduled | the node is overloaded, swaps, or has no CPU credits \
left | use a larger or non-burstable instance type, or raise `[corosync] token_ms` |
| Corosync logs a link as down, and both sides keep running | UDP between the nodes is blocked \
or lossy | `muster doctor` tests the [ports](aws.md#ports) |
| `sudo pcs status --full` lists a failed stop | Pacemaker fences a node that cannot stop a \
resource | repair the stop, or raise its `timeout` |
| a full or read-only disk (`disk-filling`, `disk-read-only`) | Corosync exits when it cannot \
write | [free space](operations.md#a-filling-disk) |
| `muster history` has `repair-disk-fenced` | the node gave up because of \
[a bad disk](automatic-recovery.md#a-bad-disk) | check its volumes in EC2 |

While you investigate, `sudo pcs node standby NODE` keeps resources off the node.

### No quorum

A node without quorum runs no resources and fences nobody. `muster status` names the missing \
members. Look up their state in EC2:

| the missing members are | muster | what to do |
|---|---|---|
| stopped | waits (`repair-majority-awaited`, `repair-peer-awaited`) | \
[start all of them](recovery.md#when-all-nodes-are-stopped) |
| running, and pass their status checks | waits: they may be serving | run `muster status` there. \
Restore UDP between the nodes, or run `sudo pcs cluster start` where Corosync is stopped |
| running, and fail their status checks | \
[stops and starts one](automatic-recovery.md#a-hung-majority) | wait 6 minutes |
| terminated | [restores quorum](automatic-recovery.md#lost-members), unless data could be lost \
(`repair-replica-may-be-behind`) | launch replacements |
| no longer listed | waits: it cannot prove that they are off | make sure that they are, then \
[force quorum](recovery.md#force-quorum) |

Never force quorum while the other nodes may be running: both sides would use the same addresses \
and disks.

### The cluster does not form, or a node does not join

`muster status` on that node shows what it is waiting for. The sections below explain each \
message, in the order in which a node meets them.
"""
