"""The agent's metadata, as shown by `pcs resource describe ocf:muster:awsaddress`."""

METADATA = """\
<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="awsaddress" version="1.0">
<version>1.0</version>
<longdesc lang="en">
Gives a floating address to one node: in EC2, in the node's kernel, and with the Elastic IP that
leads to it. It takes the address over in one step, also from another node. An address outside the
VPC moves by the routes that lead to it. The agent uses the role of the instance. It needs neither
musterd nor the aws command.
</longdesc>
<shortdesc lang="en">Floating address on EC2</shortdesc>
<parameters>
<parameter name="ip" required="1" unique="1">
<longdesc lang="en">The floating IPv4 address: a free one of the nodes' subnet, or one outside the
VPC with route_tables.</longdesc>
<shortdesc lang="en">floating address</shortdesc>
<content type="string"/>
</parameter>
<parameter name="elastic_ip" required="0" unique="1">
<longdesc lang="en">An Elastic IP that is to lead to the address. Needs allocation_id.</longdesc>
<shortdesc lang="en">Elastic IP</shortdesc>
<content type="string"/>
</parameter>
<parameter name="allocation_id" required="0" unique="1">
<longdesc lang="en">The allocation id of the Elastic IP (eipalloc-...).</longdesc>
<shortdesc lang="en">allocation id of the Elastic IP</shortdesc>
<content type="string"/>
</parameter>
<parameter name="route_tables" required="0" unique="0">
<longdesc lang="en">For an address outside the VPC: the ids of the route tables with a route to it,
separated by commas. The routes must exist.</longdesc>
<shortdesc lang="en">route tables of an overlay address</shortdesc>
<content type="string"/>
</parameter>
<parameter name="interface" required="0" unique="0">
<longdesc lang="en">What gets the address. Default: the instance's primary interface.</longdesc>
<shortdesc lang="en">network interface</shortdesc>
<content type="string"/>
</parameter>
</parameters>
<actions>
<action name="start" timeout="180s"/>
<action name="stop" timeout="60s"/>
<action name="monitor" timeout="30s" interval="10s" depth="0"/>
<action name="validate-all" timeout="10s"/>
<action name="meta-data" timeout="10s"/>
</actions>
</resource-agent>
"""
