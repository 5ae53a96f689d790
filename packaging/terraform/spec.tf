# muster reads the spec, with the nodes' own loader; this file only passes it on, and validates it
# against the module's inputs.
#
# No count or for_each may depend on an unknown value, and the input `spec` may hold ids from the same
# apply. So muster answers twice. `local.outline` is always known when planning, because its query has
# only the keys that decide the number of resources. `local.derived` is known if all of `spec` is.

locals {
  query = {
    protocol = "2"
    path     = var.spec_file == null ? "" : var.spec_file
    file     = var.spec_file == null ? "" : filebase64(var.spec_file)
  }

  # muster ignores the case of keys, and takes _ for -.
  spelling = { for key in keys(var.spec) : lower(replace(trimspace(key), "_", "-")) => key... }
  tables   = { for name, keys in local.spelling : name => var.spec[keys[0]] }

  # try() passes on what is malformed, for muster to report. [*] makes a list of a single value.
  outline_spec = merge(
    {
      for name, table in local.tables : name => table
      if contains(["discovery", "secret", "corosync", "remote", "monitoring", "auto-scaling"], name)
    },
    {
      cluster = try({ for key, value in lookup(local.tables, "cluster", {}) : key => value if lower(key) != "name" }, local.tables.cluster)
      address = [
        for each in lookup(local.tables, "address", [])[*] : try(
          merge(
            { for key, value in each : key => value if can(regex("^(?i)(kind|route.table.role|port|target.port)$", key)) },
            { for key in keys(each) : key => "given" if can(regex("^(?i)target.group$", key)) },
            [
              for key, tables in each : merge(
                { route_tables = length(tables[*]) },
                { for key, value in each : key => value if can(regex("^(?i)private.ip$", key)) },
              ) if can(regex("^(?i)route.tables$", key))
            ]...
          ),
          each,
        )
      ]
      resource = [
        for each in lookup(local.tables, "resource", [])[*] : try(
          merge(
            { for key, value in each : key => value if contains(["agent", "data"], lower(key)) },
            {
              for key, options in each : key => {
                for name, value in options : name => value if contains(["port", "pgport", "InstanceNumber", "InstanceName"], name)
              } if lower(key) == "options"
            },
          ),
          each,
        )
      ]
      shared_disk = [
        for each in lookup(local.tables, "shared-disk", [])[*] : try(
          merge(
            { for key, value in each : key => value if lower(key) == "name" },
            {
              for key, create in each :
              key => merge({ size = 4, iops = 100 }, { for name, value in create : name => value if lower(name) == "format" }) if lower(key) == "create"
            },
          ),
          {},
        )
      ]
    },
    {
      for table in setintersection(keys(local.tables), ["efs"]) : table => [
        for each in local.tables[table][*] : try(
          merge(
            { for key, value in each : key => value if lower(key) == "name" },
            { for key in keys(each) : key => "given" if can(regex("^(?i)file.system$", key)) },
          ),
          each,
        )
      ]
    },
  )
}

# An error quotes the line with the advice.
data "external" "outline" {
  program = concat(var.muster_command, ["derive"]) # If muster is missing or too old, run `pipx install .` in a checkout of the module's release.
  query   = merge(local.query, { user_data = "#cloud-config\n${yamlencode({ muster = local.outline_spec })}" })
}

# Never created. If the outline is unknown, its error is the only one, and quotes the line with the advice.
resource "terraform_data" "known_outline" {
  count = data.external.outline.result.json == "" ? 1 : 0 # Replace the module's depends_on with launch_after, and use no unknown value in the spec's settings.
}

locals {
  outline = [jsondecode(data.external.outline.result.json)][length(terraform_data.known_outline)]

  discovery = local.outline.spec.discovery
  remote    = local.outline.spec.remote
  links     = local.outline.spec.corosync.links
  overlays  = local.outline.overlays
  size      = contains(local.outline.given, "cluster.size") ? local.outline.spec.cluster.size : min(var.node_count, local.remote.members)

  # What the module adds to the spec in user data.
  implied = merge(
    {
      cluster = {
        name = concat([for key, value in lookup(local.tables, "cluster", {}) : value if lower(key) == "name"], [var.name])[0]
        size = min(terraform_data.founding.input.size, local.size)
      }
    },
    { for table in ["monitoring"] : table => { cloudwatch = true } if var.monitoring },
  )

  mapping = merge(
    { for key, value in var.spec : key => value if !contains(flatten([for name in keys(local.implied) : lookup(local.spelling, name, [])]), key) },
    {
      for name, added in local.implied :
      name => merge({ for key, value in lookup(local.tables, name, {}) : key => value if !contains(keys(added), lower(key)) }, added)
    },
  )

  spec_files = {
    for key in ["write_files"] : key => concat(merge({ (key) = [] }, var.cloud_config)[key], [
      { path = "/etc/muster/muster.toml", owner = "root:musterd", permissions = "0640", encoding = "b64", content = local.query.file }
    ]) if var.spec_file != null
  }
  boot         = merge(var.cloud_config, local.mount_commands, local.spec_files)
  install_boot = { for key, steps in local.install_steps : key => concat(steps, merge({ (key) = [] }, local.boot)[key]) }
  user_data    = "#cloud-config\n${yamlencode(merge(local.boot, local.install_boot, { muster = local.node_mapping }))}"

  # muster checks the spec without these ids, which are unknown in the first plan.
  node_mapping = merge(
    { for key, value in local.mapping : key => value if length(local.efs_names) == 0 || !contains(lookup(local.spelling, "efs-ids", []), key) },
    { for key in ["efs-ids"] : key => local.efs_ids if length(local.efs_names) > 0 },
  )
}

# With a condition or depends_on, any pending change would defer this check from plan to apply.
data "external" "spec" {
  program = concat(var.muster_command, ["derive"])

  query = merge(local.query, {
    user_data   = "#cloud-config\n${yamlencode({ muster = local.mapping })}"
    region      = data.aws_region.this.region
    account     = data.aws_caller_identity.this.account_id
    data_volume = length(local.data_volumes) > 0
  })
}

locals {
  derived = jsondecode(data.external.spec.result.json)

  floating_ips = local.derived.floating_ips
  secondaries  = [for each in local.floating_ips : each.private_ip if each.kind == "secondary-ip"]
  elastic      = anytrue(local.floating_ips[*].elastic)

  zones = distinct(data.aws_subnet.node[*].availability_zone)
}

check "spec" {
  assert {
    condition     = local.derived.warnings == ""
    error_message = "muster check warns:\n${local.derived.warnings}"
  }
}

data "aws_vpc" "this" {
  id = var.vpc_id
}

data "aws_subnet" "node" {
  count = length(var.subnet_ids)
  id    = var.subnet_ids[count.index]

  lifecycle {
    postcondition {
      condition     = self.vpc_id == var.vpc_id
      error_message = "Subnet ${self.id} is not in ${var.vpc_id}."
    }
  }
}

# Remembers what is fixed at the founding. Later nodes get the founders' size, unless the cluster has
# shrunk: after the loss of all nodes, their replacements would wait for more than there are. A record
# without is_checked is of a cluster from before the rules for new ones, which only warn it.
resource "terraform_data" "founding" {
  input = { name = var.name, size = local.size, tag = local.discovery.tag, placement = var.placement, auto_scaling = local.auto_scaling, vpc_id = var.vpc_id, is_checked = true }

  lifecycle {
    ignore_changes = [input]

    postcondition {
      condition     = self.input.name == var.name && self.input.tag == local.discovery.tag && self.input.placement == var.placement
      error_message = "The name, the discovery tag and the placement of a running cluster cannot be changed. Restore them, or create another cluster."
    }

    postcondition {
      condition     = lookup(self.input, "auto_scaling", false) == local.auto_scaling
      error_message = "Turning auto-scaling on or off would terminate all nodes of the running cluster. Restore that table in the spec, or create another cluster."
    }

    postcondition {
      condition     = lookup(self.input, "vpc_id", var.vpc_id) == var.vpc_id
      error_message = "A running cluster cannot move to another VPC. Restore vpc_id, or create another cluster."
    }

    precondition {
      condition     = local.size <= var.node_count
      error_message = "cluster.size in the spec is larger than node_count, so the cluster would never form."
    }

    precondition {
      condition     = var.node_count <= local.remote.members + local.remote.max
      error_message = "The cluster has room for ${local.remote.members + local.remote.max} nodes. Lower node_count, or raise remote.max in the spec."
    }

    precondition {
      condition     = local.discovery.source == "ec2-tags"
      error_message = "Static discovery needs the ids of instances that do not exist yet. Remove discovery.source from the spec."
    }

    precondition {
      condition     = local.outline.secret.source != "inline"
      error_message = "An inline token would be readable in user data and in the state. Remove secret from the spec."
    }

    precondition {
      condition     = !var.monitoring || local.outline.spec.monitoring.cloudwatch || !contains(local.outline.given, "monitoring.cloudwatch")
      error_message = "The spec turns CloudWatch metrics off, so the alarm would always fire. Set monitoring = false."
    }

    precondition {
      condition     = var.placement != "cluster" || (length(local.zones) == 1 && !can(regex("^t[0-9]", var.instance_type)))
      error_message = "A cluster placement group needs one availability zone and a type that is not burstable, such as m7i.large."
    }

    precondition {
      condition = var.placement != "spread" || alltrue([
        for zone in local.zones :
        length([for index in range(var.node_count) : index if element(data.aws_subnet.node, index).availability_zone == zone]) <= 7
      ])
      error_message = "A spread placement group holds seven instances per availability zone. Use more zones, or placement = \"none\"."
    }
  }
}
