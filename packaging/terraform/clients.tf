# Warns where the VPC's routes show that clients cannot reach the service; see docs/clients.md. These are
# no errors: the module sees neither propagated routes nor anything beyond this VPC.

locals {
  # The nodes' subnets, then the load balancer's.
  routed_subnet_ids = length(local.overlays) + length(var.client_cidrs) > 0 ? concat(var.subnet_ids, local.balancer_subnet_ids) : []
  node_tables       = [for index, table in data.aws_route_table.subnet : table if index < length(var.subnet_ids)]
  balancer_tables   = [for index, table in data.aws_route_table.subnet : table if index >= length(var.subnet_ids)]

  private_blocks  = ["10.0.0.0/8", "100.64.0.0/10", "172.16.0.0/12", "192.168.0.0/16"]
  vpc_blocks      = data.aws_vpc.this.cidr_block_associations[*].cidr_block
  internet_facing = local.balanced ? !local.balancer.internal : false

  # Two blocks overlap if they are equal up to the shorter prefix.
  overlapping = [
    for client in var.client_cidrs : [
      for other in concat(local.vpc_blocks, local.private_blocks) : other if length(distinct([
        for block in [client, other] : cidrhost("${cidrhost(block, 0)}/${min(split("/", client)[1], split("/", other)[1])}", 0)
      ])) == 1
    ]
  ]
  outside_clients = [
    for index, block in var.client_cidrs : block if length(setintersection(local.overlapping[index], local.vpc_blocks)) == 0
  ]
  public_clients = [for index, block in var.client_cidrs : block if length(local.overlapping[index]) == 0]

  # For each of those blocks, the route that each of the nodes' tables has for it; null for none.
  return_routes = {
    for client in distinct(local.outside_clients) : client => [
      for table in local.node_tables : concat(flatten([
        for prefix in range(split("/", client)[1], -1, -1) : [
          for route in table.routes : route if route.cidr_block == cidrsubnet("${cidrhost(client, 0)}/${prefix}", 0, 0)
        ]
      ]), [null])[0]
    ]
  }

  # A transit gateway, Cloud WAN and an appliance send their packets through a subnet's route table.
  clients_without_overlay = [
    for client, routes in local.return_routes : client if !alltrue([
      for route in routes : route == null ? false : "${route.transit_gateway_id}${route.core_network_arn}${route.network_interface_id}" != ""
    ])
  ]
  internet_clients = [
    for client, routes in local.return_routes : client if contains(local.public_clients, client) && anytrue([
      for route in routes : route == null ? false : route.nat_gateway_id != "" || startswith(route.gateway_id, "igw-")
    ])
  ]
  public_tables = [
    for table in data.aws_route_table.subnet : table.route_table_id if anytrue([for route in table.routes : startswith(route.gateway_id, "igw-")])
  ]
}

data "aws_route_tables" "subnet" {
  count = length(local.routed_subnet_ids)

  filter {
    name   = "association.subnet-id"
    values = [local.routed_subnet_ids[count.index]]
  }
}

# A subnet without a table of its own uses the VPC's main one.
data "aws_route_table" "subnet" {
  count = length(local.routed_subnet_ids)

  route_table_id = concat(sort(data.aws_route_tables.subnet[count.index].ids), [data.aws_vpc.this.main_route_table_id])[0]
}

check "node_routes" {
  assert {
    condition = alltrue([
      for each in local.floating_ips : length(setsubtract(local.node_tables[*].route_table_id, each.route_tables)) == 0 if each.kind == "overlay"
    ])
    error_message = "Some nodes cannot reach the overlay address, and will report it as unreachable. Its route_tables must include ${join(", ", distinct(local.node_tables[*].route_table_id))}."
  }
}

check "load_balancer_routes" {
  assert {
    condition = alltrue([
      for table in local.balancer_tables : contains(local.balanced_ip.route_tables, table.route_table_id)
      if try(local.balanced_ip.kind, "") == "overlay"
    ])
    error_message = "The load balancer cannot reach the overlay address from all of its subnets, so the target stays unhealthy. The address's route_tables must include ${join(", ", distinct(local.balancer_tables[*].route_table_id))}."
  }
}

check "load_balancer_ranges" {
  assert {
    condition     = !local.balanced || length(var.service_port_ranges) == 0
    error_message = "The load balancer forwards only single TCP ports, so clients reach service_port_ranges only at a floating address or a node. List each TCP port in service_ports, or as a balancer address of the spec."
  }
}

check "load_balancer_subnets" {
  assert {
    condition     = !local.internet_facing || length(setsubtract(local.balancer_tables[*].route_table_id, local.public_tables)) == 0
    error_message = "The load balancer is internet-facing, but not all of its subnets have a route to an internet gateway. Set load_balancer.subnet_ids to public subnets."
  }
}

check "elastic_ip_subnet" {
  assert {
    condition     = !local.elastic || length(setsubtract(local.node_tables[*].route_table_id, local.public_tables)) == 0
    error_message = "The nodes' subnet has no route to an internet gateway, so the Elastic IP cannot answer. Use a public subnet, or load_balancer = { internal = false }."
  }
}

check "overlay_clients" {
  assert {
    condition = (
      local.balanced || local.elastic || length(local.overlays) == 0 || length(local.secondaries) + length(local.derived.dns_names) > 0
      || length(local.clients_without_overlay) == 0
    )
    error_message = "Clients in ${join(", ", local.clients_without_overlay)} are outside the VPC, and the nodes have no route to them through a transit gateway. Peering, a virtual private gateway and the internet cannot carry an overlay address. Set load_balancer = {}."
  }
}

check "internet_clients" {
  assert {
    condition     = local.internet_facing || local.elastic || length(local.floating_ips) + length(local.holder_ports) == 0 || length(local.internet_clients) == 0
    error_message = "Clients in ${join(", ", local.internet_clients)} are on the internet, but the cluster has only private addresses. Set load_balancer = { internal = false }, or give the address an elastic_ip."
  }
}
