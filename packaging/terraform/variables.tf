variable "name" {
  description = "The cluster's name, unique in the account and region. It cannot be changed later."
  type        = string

  validation {
    condition     = can(regex("^[A-Za-z0-9_][A-Za-z0-9_-]{0,31}$", var.name))
    error_message = "The name must be 1 to 32 letters, digits, _ or -, and must not begin with -."
  }
}

variable "vpc_id" {
  description = "The existing VPC."
  type        = string

  validation {
    condition     = can(regex("^vpc-[0-9a-f]+$", var.vpc_id))
    error_message = "Expected the id of a VPC, such as vpc-0123456789abcdef0."
  }
}

variable "subnet_ids" {
  description = "Subnets for the nodes, which are assigned in turn. Nodes must reach AWS's APIs from there."
  type        = list(string)

  validation {
    condition     = length(var.subnet_ids) > 0 && alltrue([for id in var.subnet_ids : can(regex("^subnet-[0-9a-f]+$", id))])
    error_message = "Expected at least one subnet id, such as subnet-0123456789abcdef0."
  }
}

variable "has_vpc_endpoints" {
  description = "Whether the nodes reach AWS's APIs through VPC endpoints or a proxy. It only silences the warning about automatic public addresses."
  type        = bool
  default     = false
  nullable    = false
}

variable "image_id" {
  description = "An AMI with muster installed; required without `install`. A change replaces all nodes with Auto Scaling, and applies only to new ones without."
  type        = string
  default     = null

  validation {
    condition     = var.image_id == null ? var.install != null : can(regex("^ami-[0-9a-f]+$", var.image_id))
    error_message = "Expected the id of an image, such as ami-0123456789abcdef0, or a package in install."
  }
}

variable "spec_file" {
  description = "The path of a muster.toml, which new nodes get unchanged. It may omit `[cluster]`. A change applies to the role, rules and routes; running nodes need `muster apply`."
  type        = string
  default     = null

  validation {
    condition     = var.spec_file == null ? true : try(fileexists(var.spec_file), false)
    error_message = "Expected the path of a file, not its text, such as \"$${path.module}/muster.toml\"."
  }
}

variable "spec" {
  description = "The spec as the `muster:` mapping of user data, which can hold ids from the same apply. `spec_file` overrides it key by key. The module adds the name, the size and `monitoring`."
  type        = any
  default     = {}
  nullable    = false

  validation {
    condition     = can(keys(var.spec))
    error_message = "The spec must be an object, such as yamldecode(file(\"web.yaml\")).muster."
  }
}

variable "muster_command" {
  description = "The command that runs muster on this machine, which must be of the module's release."
  type        = list(string)
  default     = ["muster"]
  nullable    = false

  validation {
    condition     = length(var.muster_command) > 0
    error_message = "Expected a command, such as [\".venv/bin/muster\"]."
  }
}

variable "launch_after" {
  description = "Resources or modules that must exist before the nodes, such as the VPC's NAT gateways. Use it in place of `depends_on`, which keeps muster from reading the spec when planning."
  type        = any
  default     = null
}

variable "node_count" {
  description = "The number of instances. More than 16 need `remote` in the spec. Without Auto Scaling, lower it by one at a time."
  type        = number
  default     = 3
  nullable    = false

  validation {
    condition     = contains(range(2, 65), var.node_count)
    error_message = "A cluster has 2 to 64 nodes."
  }
}

variable "instance_type" {
  description = "A Nitro instance type of the image's architecture. A change replaces all nodes with Auto Scaling, and applies only to new ones without."
  type        = string
  default     = "t3.small"
  nullable    = false

  validation {
    condition     = can(regex("^[a-z][a-z0-9-]*\\.[a-z0-9-]+$", var.instance_type))
    error_message = "Expected an instance type, such as m7i.large."
  }
}

variable "root_volume_gib" {
  description = "The size of the encrypted gp3 root volumes; the image's size by default."
  type        = number
  default     = null

  validation {
    condition     = coalesce(var.root_volume_gib, 8) >= 1 && coalesce(var.root_volume_gib, 8) <= 16384
    error_message = "A root volume has 1 to 16384 GiB."
  }
}

variable "data_volume" {
  description = "Gives each new node an encrypted volume at `path`, empty or from `snapshot_id`, which outlives its instance. A larger `size_gib`, or another `type`, `iops` or `throughput`, also changes the existing volumes. `snapshots` are taken `every_hours`, counted from `at` (UTC); `keep = 0` turns them off."
  type = object({
    size_gib              = number
    path                  = optional(string, "/var/lib/muster-data")
    type                  = optional(string, "gp3")
    iops                  = optional(number)
    throughput            = optional(number)
    format                = optional(string, "ext4")
    snapshot_id           = optional(string)
    delete_on_termination = optional(bool, false)
    snapshots = optional(object({
      every_hours = optional(number, 12)
      at          = optional(string, "03:00")
      keep        = optional(number, 14)
    }), {})
  })
  default = null

  validation {
    condition     = var.data_volume == null || can(regex("^[1-9][0-9]*$", var.data_volume.size_gib))
    error_message = "size_gib must be a whole number of GiB."
  }

  validation {
    condition     = var.data_volume == null ? true : contains(["ext4", "xfs"], var.data_volume.format)
    error_message = "format must be ext4 or xfs."
  }

  validation {
    condition     = var.data_volume == null || can(regex("^(/[\\w-][\\w.-]*)+$", var.data_volume.path))
    error_message = "path must be an absolute path of letters, digits and _ . -, without a slash at its end."
  }

  validation {
    condition = var.data_volume == null ? true : contains(["gp3", "gp3a"], var.data_volume.type) || (
      contains(["io1", "io2", "io2a"], var.data_volume.type) && var.data_volume.iops != null && var.data_volume.throughput == null
    )
    error_message = "type must be gp3 or gp3a; or io1, io2 or io2a with iops and without throughput."
  }

  validation {
    condition     = var.data_volume == null ? true : var.data_volume.snapshot_id == null || can(regex("^snap-[0-9a-f]+$", var.data_volume.snapshot_id))
    error_message = "Expected the id of a snapshot, such as snap-0123456789abcdef0."
  }

  validation {
    condition = var.data_volume == null ? true : alltrue([
      contains([1, 2, 3, 4, 6, 8, 12, 24], var.data_volume.snapshots.every_hours),
      can(regex("^([01][0-9]|2[0-3]):[0-5][0-9]$", var.data_volume.snapshots.at)),
      can(regex("^([0-9]{1,3}|1000)$", var.data_volume.snapshots.keep)),
    ])
    error_message = "In snapshots, every_hours must divide 24, at must be a time such as 03:00, and keep must be 0 to 1000."
  }
}

variable "volume_key_arn" {
  description = "A customer managed KMS key for the root and data volumes, and for new shared disks. Also set it if it is the account's default key: nodes need it to start a fenced peer."
  type        = string
  default     = null

  validation {
    condition     = var.volume_key_arn == null || can(regex("^arn:aws[a-z-]*:kms:[a-z0-9-]+:[0-9]{12}:key/[a-z0-9-]+$", var.volume_key_arn))
    error_message = "Expected the ARN of a key, not an alias: IAM policies cannot name an alias."
  }
}

variable "efs_key_arn" {
  description = "A customer managed KMS key for new EFS file systems and a new vault for their backups. Its policy must admit EFS and AWS Backup. Existing ones keep their key."
  type        = string
  default     = null

  validation {
    condition     = var.efs_key_arn == null || can(regex("^arn:aws[a-z-]*:kms:[a-z0-9-]+:[0-9]{12}:key/[a-z0-9-]+$", var.efs_key_arn))
    error_message = "Expected the ARN of a key, not an alias: IAM policies cannot name an alias."
  }
}

variable "secret_key_arn" {
  description = "The customer managed KMS key of the token's secret; another account's secret always has one. It also encrypts a secret that the module creates, and a database's new login."
  type        = string
  default     = null

  validation {
    condition     = var.secret_key_arn == null || can(regex("^arn:aws[a-z-]*:kms:[a-z0-9-]+:[0-9]{12}:key/[a-z0-9-]+$", var.secret_key_arn))
    error_message = "Expected the ARN of a key, not an alias: IAM policies cannot name an alias."
  }
}

variable "topic_key_arns" {
  description = "The customer managed KMS keys of the SNS topics that the spec's alerts publish to."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for arn in var.topic_key_arns : can(regex("^arn:aws[a-z-]*:kms:[a-z0-9-]+:[0-9]{12}:key/[a-z0-9-]+$", arn))])
    error_message = "Expected the ARNs of keys, not aliases: IAM policies cannot name an alias."
  }
}

variable "placement" {
  description = "`spread` puts each node on separate hardware, `cluster` puts them close together, `none` uses no placement group. It cannot be changed later."
  type        = string
  default     = "spread"
  nullable    = false

  validation {
    condition     = contains(["spread", "cluster", "none"], var.placement)
    error_message = "Expected spread, cluster or none."
  }
}

variable "key_name" {
  description = "A key pair for the image's default user."
  type        = string
  default     = null
}

variable "cloud_config" {
  description = "Other top-level keys of the nodes' cloud-config, such as `write_files` or `packages`."
  type        = any
  default     = {}
  nullable    = false

  validation {
    condition     = can(keys(var.cloud_config)) ? !contains(keys(var.cloud_config), "muster") : false
    error_message = "Expected an object without the key muster; use the variable spec for that."
  }
}

variable "service_ports" {
  description = "TCP ports of the cluster's services, open to `client_cidrs` and between the nodes."
  type        = set(number)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for port in var.service_ports : port >= 1 && port <= 65535 && floor(port) == port])
    error_message = "Ports are whole numbers from 1 to 65535."
  }
}

variable "service_port_ranges" {
  description = "UDP ports and port ranges of the cluster's services, opened like `service_ports`. The load balancer does not forward them."
  type        = list(object({ from = number, to = optional(number), protocol = optional(string, "tcp") }))
  default     = []
  nullable    = false

  validation {
    condition = alltrue([
      for each in var.service_port_ranges :
      contains(["tcp", "udp"], each.protocol) && 1 <= each.from && each.from <= coalesce(each.to, each.from) && coalesce(each.to, each.from) <= 65535
      && floor(each.from) == each.from && floor(coalesce(each.to, 0)) == coalesce(each.to, 0)
    ])
    error_message = "Expected tcp or udp, and whole numbers with 1 <= from <= to <= 65535."
  }
}

variable "client_cidrs" {
  description = "IPv4 blocks that may reach the services' ports, directly or through the load balancer."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = alltrue([for block in var.client_cidrs : can(cidrnetmask(block))])
    error_message = "Expected IPv4 CIDR blocks, such as 10.0.0.0/16."
  }
}

variable "peer_ports" {
  description = "Further port ranges to open between the nodes, for agents that muster does not know."
  type        = list(object({ from = number, to = optional(number), protocol = optional(string, "tcp") }))
  default     = []
  nullable    = false

  validation {
    condition = alltrue([
      for each in var.peer_ports :
      contains(["tcp", "udp"], each.protocol) && 1 <= each.from && each.from <= coalesce(each.to, each.from) && coalesce(each.to, each.from) <= 65535
    ])
    error_message = "Expected tcp or udp, and 1 <= from <= to <= 65535."
  }
}

variable "security_group_ids" {
  description = "Further security groups for the nodes, such as one for SSH."
  type        = list(string)
  default     = []
  nullable    = false
}

variable "load_balancer" {
  description = "Creates a Network Load Balancer that forwards `service_ports` to the spec's first IP address, or to `address`. `subnet_ids` defaults to the nodes' subnets; an overlay address needs the tables of these subnets in its `route_tables`. `proxy_protocol` passes on the clients' addresses. A balancer address in the spec gets a load balancer without this input, which then forwards only the spec's ports unless `address` is set; `preserve_client_ip` applies to those."
  type = object({
    internal           = optional(bool, true)
    subnet_ids         = optional(list(string))
    address            = optional(string)
    proxy_protocol     = optional(bool, false)
    preserve_client_ip = optional(bool, false)
  })
  default = null
}

variable "idle_timeout_seconds" {
  description = "The time after which the load balancer forgets an idle connection; AWS's default is 350."
  type        = number
  default     = null

  validation {
    condition     = var.idle_timeout_seconds == null ? true : var.idle_timeout_seconds >= 60 && var.idle_timeout_seconds <= 6000 && var.idle_timeout_seconds % 1 == 0
    error_message = "Expected 60 to 6000 whole seconds."
  }
}

variable "monitoring" {
  description = "Publishes health metrics to CloudWatch, and creates alarms for health, backups and disk space, with one SNS topic."
  type        = bool
  default     = true
  nullable    = false
}

variable "alarm_emails" {
  description = "Addresses to subscribe to the alarms' topic. Each must confirm the subscription. With `[\"none\"]`, `muster doctor` does not warn that nobody is subscribed."
  type        = set(string)
  default     = []
  nullable    = false

  validation {
    condition     = var.alarm_emails == toset(["none"]) || alltrue([for address in var.alarm_emails : can(regex("^[^@ ]+@[^@ ]+$", address))])
    error_message = "Expected email addresses, or only \"none\"."
  }

  validation {
    condition     = var.monitoring || length(setsubtract(var.alarm_emails, ["none"])) == 0
    error_message = "Without monitoring there is no alarm to subscribe to."
  }
}

variable "systems_manager" {
  description = "Lets the nodes register with Systems Manager, and creates the read-only document for `muster status --cluster`."
  type        = bool
  default     = true
  nullable    = false
}

variable "iam_role_policies" {
  description = "The ARNs of further policies for the nodes' role, under names of your choice. Name the account that uses them in `[instance-role] users`, or the metadata guard refuses it."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = alltrue([for arn in values(var.iam_role_policies) : can(regex("^arn:aws[a-z-]*:iam::(aws|[0-9]{12}):policy/.+$", arn))])
    error_message = "Expected the ARNs of managed policies, such as arn:aws:iam::aws:policy/CloudWatchAgentServerPolicy."
  }
}

variable "permissions_boundary_arn" {
  description = "A permissions boundary for the nodes' role."
  type        = string
  default     = null
}

variable "tags" {
  description = "Tags for all resources, in addition to the provider's `default_tags`."
  type        = map(string)
  default     = {}
  nullable    = false

  validation {
    condition     = !anytrue([for key in keys(var.tags) : startswith(key, "muster:") || startswith(key, "aws:")])
    error_message = "The prefixes muster: and aws: are reserved."
  }
}
