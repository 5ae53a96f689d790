locals {
  peer_ports = concat(
    [for link in range(local.links) : { protocol = "udp", from = 5405 + link, to = 5405 + link, description = "Corosync" }],
    [
      { protocol = "tcp", from = 2224, to = 2224, description = "pcsd" },
      { protocol = "tcp", from = 7224, to = 7224, description = "musterd" },
    ],
    [for port in [3121] : { protocol = "tcp", from = port, to = port, description = "Pacemaker Remote" } if local.remote.max > 0],
    [for each in local.agent_ports : merge(each, { protocol = "tcp" })],
    [for port in var.service_ports : { protocol = "tcp", from = port, to = port, description = "Service" }],
    [for each in var.peer_ports : merge(each, { to = coalesce(each.to, each.from), description = "Between nodes" })],
  )

  # Keys are positions, because ids from the same apply are unknown when planning.
  client_rules = {
    for pair in setproduct(range(length(var.client_cidrs)), tolist(var.service_ports)) :
    "${pair[1]}/${pair[0]}" => { block = var.client_cidrs[pair[0]], port = pair[1] }
  }

  # In a shared VPC (route_table_role) the tables' owner creates the routes.
  routes = merge([
    for each in local.overlays : {
      for index, table in each.route_tables : "${each.private_ip}/${index}" => { address = each.private_ip, table = table }
    } if each.route_table_role == null
  ]...)
}

resource "aws_security_group" "node" {
  name_prefix = "muster-${var.name}-"
  description = "Nodes of muster cluster ${var.name}"
  vpc_id      = var.vpc_id
  tags        = local.tags

  depends_on = [terraform_data.founding]
}

resource "aws_vpc_security_group_ingress_rule" "peer" {
  for_each = { for each in local.peer_ports : "${each.protocol}/${each.from}-${each.to}" => each... }

  security_group_id            = aws_security_group.node.id
  referenced_security_group_id = aws_security_group.node.id
  description                  = each.value[0].description
  ip_protocol                  = each.value[0].protocol
  from_port                    = each.value[0].from
  to_port                      = each.value[0].to
  tags                         = local.tags
}

resource "aws_vpc_security_group_ingress_rule" "client" {
  for_each = local.client_rules

  security_group_id = aws_security_group.node.id
  description       = "Clients"
  cidr_ipv4         = each.value.block
  ip_protocol       = "tcp"
  from_port         = each.value.port
  to_port           = each.value.port
  tags              = local.tags
}

resource "aws_vpc_security_group_egress_rule" "node" {
  security_group_id = aws_security_group.node.id
  description       = "Peers, AWS APIs and the workload"
  cidr_ipv4         = "0.0.0.0/0"
  ip_protocol       = "-1"
  tags              = local.tags
}

resource "aws_route" "overlay" {
  for_each = local.routes

  route_table_id         = each.value.table
  destination_cidr_block = "${each.value.address}/32"
  network_interface_id   = aws_instance.node[0].primary_network_interface_id

  # The cluster owns the target.
  lifecycle {
    ignore_changes = [network_interface_id]
  }
}
