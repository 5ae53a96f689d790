# The rules that admit client_cidrs, to the nodes and to the load balancer.
#
# A block may be unknown when planning, so it cannot be a key. Each has a numbered slot instead, and keeps
# it while other blocks come and go: a rule that moved to another key would be deleted and created again.
# The blocks of the first apply have their positions in that list, which are also the keys in a state
# without `first_clients`. A later block has its slot in its rule's description.

locals {
  client_groups = merge({ node = aws_security_group.node }, { for each in aws_security_group.load_balancer : "load_balancer" => each })
}

resource "terraform_data" "first_clients" {
  for_each = local.client_groups

  input            = { nonce = local.plan_id, blocks = var.client_cidrs }
  triggers_replace = each.value.id

  lifecycle {
    ignore_changes = [input]
  }
}

locals {
  # All of these are by group. First slot -> block, as recorded, and as AWS has them now.
  first_slots = { for name, each in terraform_data.first_clients : name => { for slot, block in each.input.blocks : slot => block } }
  live_slots = {
    for name, group in local.client_groups : name => merge(flatten([
      for rule in group.ingress : [
        for block in rule.cidr_blocks : merge(
          { for slot, first in local.first_slots[name] : slot => block if rule.description == "Clients" && block == first },
          { for found in regexall("^Clients, slot ([0-9]+)$", rule.description) : found[0] => block },
        )
      ]
    ])...)
  }
  records_clients = { for name, each in terraform_data.first_clients : name => each.input.nonce == local.plan_id }
  held_slots = {
    for name, live in local.live_slots : name => [live, local.first_slots[name]][local.records_clients[name] ? 1 : length(live) == 0 ? 1 : 0]
  }
  kept_slots = { for name, held in local.held_slots : name => { for slot, block in held : slot => block if contains(var.client_cidrs, block) } }

  # Only a plan that shortens the list has to know the blocks.
  client_slots = {
    for name, held in local.held_slots : name => slice(
      distinct(concat(
        [[], keys(local.kept_slots[name])][length(var.client_cidrs) < length(keys(held)) ? 1 : 0],
        keys(held),
        [for slot in range(length(var.client_cidrs)) : tostring(slot)],
      )),
      0, length(var.client_cidrs),
    )
  }
  filled_slots = {
    for name, kept in local.kept_slots : name => merge(kept, {
      for index, slot in sort(setsubtract(local.client_slots[name], keys(kept))) :
      slot => concat([for block in var.client_cidrs : block if !contains(values(kept), block)], var.client_cidrs)[index]
    })
  }

  # By the beginning of their rules' keys. That of one TCP port is only its number.
  client_ports = {
    node = {
      for each in local.service_ranges :
      (each.protocol == "tcp" && each.from == each.to ? tostring(each.from) : "${each.protocol}/${each.from}-${each.to}") => each
    }
    load_balancer = { for port in local.listener_ports : port => { protocol = "tcp", from = tonumber(port), to = tonumber(port) } }
  }

  client_rules = {
    for name, ranges in local.client_ports : name => merge([
      for key, ports in ranges : {
        for slot in local.client_slots[name] : "${key}/${slot}" => {
          ports       = ports
          block       = local.filled_slots[name][slot]
          description = local.filled_slots[name][slot] == lookup(local.first_slots[name], slot, "") ? "Clients" : "Clients, slot ${slot}"
        }
      }
    ]...)
  }
}

resource "aws_vpc_security_group_ingress_rule" "client" {
  for_each = local.client_rules.node

  security_group_id = aws_security_group.node.id
  description       = each.value.description
  cidr_ipv4         = each.value.block
  ip_protocol       = each.value.ports.protocol
  from_port         = each.value.ports.from
  to_port           = each.value.ports.to
  tags              = local.tags
}

resource "aws_vpc_security_group_ingress_rule" "load_balancer" {
  for_each = local.client_rules.load_balancer

  security_group_id = aws_security_group.load_balancer[0].id
  description       = each.value.description
  cidr_ipv4         = each.value.block
  ip_protocol       = each.value.ports.protocol
  from_port         = each.value.ports.from
  to_port           = each.value.ports.to
  tags              = local.tags
}
