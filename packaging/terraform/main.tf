locals {
  # The role may change only what has the cluster's tag.
  tags = merge({ Name = var.name }, var.tags, { for key in distinct(["muster:cluster", local.discovery.tag]) : key => var.name })

  # `muster image roll` refuses these instances: their successors would be missing from the state.
  instance_tags = merge(local.tags, local.login_key_tags, { "muster:managed-by" = "terraform" })

  # A remembered id equals this one only in the plan that records it.
  plan_id = plantimestamp()

  instances = local.auto_scaling ? 0 : var.node_count

  # A group's instances get their further interfaces from the launch template.
  template_links = local.auto_scaling && local.links > 1 ? local.links : 0

  security_group_ids = concat([aws_security_group.node.id], var.security_group_ids)
  further_links      = [for pair in setproduct(range(local.instances), range(local.links)) : { node = pair[0], link = pair[1] } if pair[1] > 0]

  # EC2 accepts 16 KiB, which is 21848 characters of base64.
  user_data_limit   = 21848
  encoded_user_data = length(base64encode(local.user_data)) < local.user_data_limit ? base64encode(local.user_data) : base64gzip(local.user_data)
}

data "aws_ami" "node" {
  include_deprecated = true

  filter {
    name   = "image-id"
    values = [local.image_id]
  }
}

resource "aws_placement_group" "this" {
  count = var.placement == "none" ? 0 : 1

  name     = "muster-${var.name}"
  strategy = var.placement
  tags     = local.tags
}

resource "aws_launch_template" "node" {
  name_prefix            = "muster-${var.name}-"
  update_default_version = true
  tags                   = local.tags

  image_id               = local.image_id
  instance_type          = var.instance_type
  key_name               = var.key_name
  vpc_security_group_ids = local.template_links > 0 ? null : local.security_group_ids

  user_data = local.encoded_user_data

  # A fenced node is started again, so it must not terminate.
  instance_initiated_shutdown_behavior = "stop"

  iam_instance_profile {
    arn = aws_iam_instance_profile.node.arn
  }

  # EC2's recovery would restart a node while the cluster fences it.
  maintenance_options {
    auto_recovery = "disabled"
  }

  # Tags stay out of instance metadata, which would forbid keys such as "Cost Center".
  metadata_options {
    http_endpoint               = "enabled"
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
  }

  dynamic "network_interfaces" {
    for_each = range(local.template_links)

    content {
      device_index          = network_interfaces.value
      security_groups       = local.security_group_ids
      delete_on_termination = true
    }
  }

  dynamic "placement" {
    for_each = aws_placement_group.this

    content {
      group_name = placement.value.name
    }
  }

  block_device_mappings {
    device_name = data.aws_ami.node.root_device_name

    ebs {
      volume_type           = "gp3"
      volume_size           = var.root_volume_gib
      encrypted             = true
      kms_key_id            = var.volume_key_arn
      delete_on_termination = true
    }
  }

  dynamic "block_device_mappings" {
    for_each = local.data_volumes
    iterator = volume

    content {
      device_name = local.data_device

      ebs {
        volume_type           = volume.value.type
        volume_size           = volume.value.size_gib
        iops                  = volume.value.iops
        throughput            = volume.value.throughput
        snapshot_id           = volume.value.snapshot_id
        encrypted             = true
        kms_key_id            = var.volume_key_arn
        delete_on_termination = volume.value.delete_on_termination
      }
    }
  }

  # The image's further volumes keep its other settings.
  dynamic "block_device_mappings" {
    for_each = setsubtract(
      [for each in data.aws_ami.node.block_device_mappings : each.device_name if try(length(each.ebs), 0) > 0],
      concat([data.aws_ami.node.root_device_name], [for each in local.data_volumes : local.data_device]),
    )
    iterator = device

    content {
      device_name = device.value

      ebs {
        encrypted  = true
        kms_key_id = var.volume_key_arn
      }
    }
  }

  dynamic "tag_specifications" {
    for_each = { instance = merge(local.all_tags, local.login_key_tags), network-interface = local.all_tags, volume = local.all_tags }

    content {
      resource_type = tag_specifications.key
      tags          = tag_specifications.value
    }
  }

  depends_on = [aws_iam_role_policy.install, aws_s3_object.install, terraform_data.saved_again]

  lifecycle {
    precondition {
      condition     = length(local.encoded_user_data) < local.user_data_limit
      error_message = "The user data exceeds EC2's 16 KiB even when compressed. Move files from cloud_config into the image or install.script, or shorten the spec."
    }
  }
}

resource "aws_instance" "node" {
  count = local.instances

  subnet_id              = element(var.subnet_ids, count.index)
  vpc_security_group_ids = local.security_group_ids
  source_dest_check      = length(local.overlays) == 0
  tags                   = merge(local.instance_tags, { Name = "${local.tags.Name}-${count.index + 1}" })

  launch_template {
    id      = aws_launch_template.node.id
    version = aws_launch_template.node.latest_version
  }

  depends_on = [
    aws_iam_role_policy.node,
    aws_iam_role_policy.systems_manager,
    aws_lb_target_group.holder,
    aws_secretsmanager_secret_version.token,
    aws_vpc_security_group_egress_rule.node,
    aws_vpc_security_group_ingress_rule.peer,
  ]

  # A change of any of these would stop or replace all nodes at once. `-replace` applies them to one.
  lifecycle {
    ignore_changes = [launch_template, subnet_id, user_data, user_data_base64]
  }
}

# Corosync's further links. The image must configure these interfaces.
resource "aws_network_interface" "link" {
  for_each = { for each in local.further_links : "${each.node}/${each.link}" => each }

  subnet_id       = aws_instance.node[each.value.node].subnet_id
  security_groups = local.security_group_ids
  tags            = local.tags
}

resource "aws_network_interface_attachment" "link" {
  for_each = { for each in local.further_links : "${each.node}/${each.link}" => each }

  instance_id          = aws_instance.node[each.value.node].id
  network_interface_id = aws_network_interface.link[each.key].id
  device_index         = each.value.link
}

# EC2 gives a stopped instance no new public address if it had an Elastic IP on a secondary address,
# or has several interfaces.
check "public_addresses" {
  assert {
    condition     = var.has_vpc_endpoints || !(local.elastic || local.links > 1) || !anytrue(data.aws_subnet.node[*].map_public_ip_on_launch)
    error_message = "With an Elastic IP or several links, a fenced node returns without its automatic public address, and can then neither fence nor move an address. Create VPC endpoints as in examples/one-subnet, and set has_vpc_endpoints = true."
  }
}
