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

  databases_on_root = [
    for directory in local.derived.database_directories : directory
    if !anytrue([for volume in local.data_volumes : startswith("${directory}/", "${volume.path}/")])
  ]
}
