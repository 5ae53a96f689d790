# A data volume for each node. EC2 creates it from the launch template, and the node formats and mounts
# it. It is no resource of the state, so no plan can detach or delete it.

locals {
  # musterd attaches shared disks as /dev/sdf and the following names.
  data_device  = local.outline.disks.count > 0 ? "/dev/sdz" : "/dev/sdf"
  data_volumes = var.data_volume == null ? [] : [var.data_volume]

  # bootcmd runs at every boot, before musterd, and holds up the boot. runcmd outlasts a longer outage
  # of EC2 at the first one.
  mounts = {
    for stage, seconds in { bootcmd = 60, runcmd = 3000 } : stage => [
      for each in local.data_volumes : concat(
        ["/usr/libexec/muster/muster-data-volume", "--timeout=${seconds}"],
        each.format == "ext4" ? [] : ["--format=${each.format}"],
        [local.data_device, each.path],
      )
    ]
  }

  # With `install`, the program is missing at the first boot, and install.sh runs it instead.
  mount_guard = flatten([for _ in local.installs : ["sh", "-c", "[ ! -x \"$0\" ] || exec \"$0\" \"$@\""]])

  mount_commands = {
    for stage, commands in local.mounts : stage => concat(
      [for command in commands : concat(local.mount_guard, command)],
      merge({ (stage) = [] }, var.cloud_config)[stage],
    ) if length(commands) > 0
  }
}

check "database_volume" {
  assert {
    condition = alltrue([
      for directory in local.derived.database_directories : anytrue([
        for volume in local.data_volumes : startswith("${directory}/", "${volume.path}/")
      ])
    ])
    error_message = "The database is on the root volume, which is deleted with its instance. Set data_volume, and keep the resource's directory below its path."
  }
}

# With a database, the volume has a purpose, and `muster check` warns of other known stores.
check "unshared_volume" {
  assert {
    condition     = length(local.data_volumes) == 0 || length(local.derived.database_directories) > 0 || length(local.derived.services_without_data) == 0
    error_message = "data_volume gives each node an empty disk of its own, so the files of ${join(", ", local.derived.services_without_data)} stay behind at a failover. Give the resource `data` on a [[shared_disk]] or an [[efs]], and remove data_volume. If it keeps nothing of value, set data = false."
  }
}
