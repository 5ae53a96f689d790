# The routes of overlay addresses, each tracked by its table.
#
# The tables of the first apply may be created by it, and an unknown id cannot be a key. Their keys are
# therefore the positions that they had then, ADDRESS/0 and so on, which `first_routes` remembers. These
# are also the keys in a state without it. A table that is added later has the key ADDRESS/ID.

locals {
  first_route_target = concat(aws_network_interface.first_route_target[*].id, aws_instance.node[*].primary_network_interface_id, [null])[0]

  routed = { for address, count in local.outline.route_counts : address => count if count > 0 }

  routes_by_position = merge([
    for address, count in local.routed : {
      for index in range(count) : "${address}/${index}" => { address = address, table = element(local.derived.routes[address], index) }
    }
  ]...)

  routes_by_table = merge([
    for address in keys(local.routed) : {
      for table in local.derived.routes[address] :
      "${address}/${try(index(terraform_data.first_routes[0].input.tables[address], table), table)}" => { address = address, table = table }
    }
  ]...)

  records_routes = anytrue([for each in terraform_data.first_routes : each.input.nonce == local.plan_id])
  routes         = [local.routes_by_table, local.routes_by_position][local.records_routes ? 1 : 0]

  missing_tables = flatten([
    for address, found in data.aws_route_tables.named : [for table in local.derived.routes[address] : table if !contains(found.ids, table)]
  ])
}

resource "terraform_data" "first_routes" {
  count = length(local.routed) > 0 ? 1 : 0

  input = { nonce = local.plan_id, tables = local.derived.routes }

  depends_on = [aws_security_group.node]

  lifecycle {
    ignore_changes = [input]
  }
}

data "aws_route_tables" "named" {
  for_each = local.routed
  vpc_id   = var.vpc_id

  filter {
    name   = "route-table-id"
    values = local.derived.routes[each.key]
  }
}

# A running cluster's address may be on any node. A new route copies the target of an existing one.
data "aws_route_tables" "routed" {
  for_each = local.routed
  vpc_id   = var.vpc_id

  filter {
    name   = "route.destination-cidr-block"
    values = ["${each.key}/32"]
  }
}

data "aws_route_table" "routed" {
  for_each = data.aws_route_tables.routed

  # A table that stays in the spec is the most likely to be current.
  route_table_id = concat(
    [for table in local.derived.routes[each.key] : table if contains(each.value.ids, table)],
    sort(each.value.ids),
    [data.aws_vpc.this.main_route_table_id],
  )[0]
}

locals {
  holders = {
    for address, table in data.aws_route_table.routed : address => [
      for route in table.routes : route.network_interface_id if route.cidr_block == "${address}/32" && route.instance_id != ""
    ]
  }
}

resource "aws_route" "overlay" {
  for_each = local.routes

  route_table_id         = each.value.table
  destination_cidr_block = "${each.value.address}/32"
  network_interface_id   = concat(local.holders[each.value.address], [local.first_route_target])[0]

  lifecycle {
    # The cluster owns the target. Another table would replace the route, so it is refused below.
    ignore_changes = [network_interface_id, route_table_id]

    precondition {
      condition     = data.aws_vpc.this.owner_id == data.aws_caller_identity.this.account_id
      error_message = "Account ${data.aws_vpc.this.owner_id} shares this VPC, and only it can change the routes. Use an address with kind = \"balancer\", or have the owner create the routes and a role for route_table_role."
    }

    postcondition {
      condition     = self.route_table_id == each.value.table
      error_message = "The state tracks the route in ${self.route_table_id} by its position, ${each.key}, where the spec now has ${each.value.table}. Apply once with route_tables in their former order; afterwards the order does not matter."
    }
  }
}
