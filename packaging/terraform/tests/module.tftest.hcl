# Needs no account. Mocks show what the module asks for, not what AWS accepts.

mock_provider "aws" {
  mock_data "aws_partition" {
    defaults = { partition = "aws" }
  }
  mock_data "aws_region" {
    defaults = { region = "eu-west-1" }
  }
  mock_data "aws_caller_identity" {
    defaults = { account_id = "123456789012" }
  }
  mock_data "aws_vpc" {
    defaults = { owner_id = "123456789012", main_route_table_id = "rtb-1", cidr_block_associations = [{ association_id = "a", cidr_block = "10.0.0.0/16", state = "associated" }] }
  }
  mock_data "aws_subnet" {
    defaults = { vpc_id = "vpc-1", cidr_block = "10.0.0.0/24", availability_zone = "eu-west-1a" }
  }
  mock_data "aws_route_tables" {
    defaults = { ids = ["rtb-1", "rtb-2", "rtb-3"] }
  }
  mock_data "aws_route_table" {
    defaults = {
      routes = [
        {
          cidr_block         = "0.0.0.0/0", gateway_id = "igw-1"
          carrier_gateway_id = "", core_network_arn = "", destination_prefix_list_id = "", egress_only_gateway_id = "", instance_id = "", ipv6_cidr_block = ""
          local_gateway_id   = "", nat_gateway_id = "", network_interface_id = "", transit_gateway_id = "", vpc_endpoint_id = "", vpc_peering_connection_id = ""
        },
        {
          cidr_block         = "172.16.0.0/12", transit_gateway_id = "tgw-1"
          carrier_gateway_id = "", core_network_arn = "", destination_prefix_list_id = "", egress_only_gateway_id = "", gateway_id = "", instance_id = ""
          ipv6_cidr_block    = "", local_gateway_id = "", nat_gateway_id = "", network_interface_id = "", vpc_endpoint_id = "", vpc_peering_connection_id = ""
        },
        {
          cidr_block         = "172.17.0.0/16", vpc_peering_connection_id = "pcx-1"
          carrier_gateway_id = "", core_network_arn = "", destination_prefix_list_id = "", egress_only_gateway_id = "", gateway_id = "", instance_id = ""
          ipv6_cidr_block    = "", local_gateway_id = "", nat_gateway_id = "", network_interface_id = "", transit_gateway_id = "", vpc_endpoint_id = ""
        },
        {
          cidr_block         = "192.168.100.10/32", network_interface_id = "eni-holder", instance_id = "i-2"
          carrier_gateway_id = "", core_network_arn = "", destination_prefix_list_id = "", egress_only_gateway_id = "", gateway_id = "", ipv6_cidr_block = ""
          local_gateway_id   = "", nat_gateway_id = "", transit_gateway_id = "", vpc_endpoint_id = "", vpc_peering_connection_id = ""
        },
      ]
    }
  }
  mock_resource "aws_launch_template" {
    defaults = { id = "lt-0123456789abcdef0", latest_version = 1 }
  }
  mock_resource "aws_iam_instance_profile" {
    defaults = { arn = "arn:aws:iam::123456789012:instance-profile/muster-web" }
  }
  mock_resource "aws_iam_role" {
    defaults = { name = "muster-web", arn = "arn:aws:iam::123456789012:role/muster-web" }
  }
  mock_resource "aws_sns_topic" {
    defaults = { arn = "arn:aws:sns:eu-west-1:123456789012:muster-web" }
  }
  mock_resource "aws_lb" {
    defaults = { arn = "arn:aws:elasticloadbalancing:eu-west-1:123456789012:loadbalancer/net/web/1" }
  }
  mock_resource "aws_lb_target_group" {
    defaults = { arn = "arn:aws:elasticloadbalancing:eu-west-1:123456789012:targetgroup/web/1" }
  }
}

variables {
  name       = "web"
  vpc_id     = "vpc-1"
  subnet_ids = ["subnet-1"]
  image_id   = "ami-1"
}

run "defaults" {
  command = plan

  assert {
    condition     = yamldecode(output.user_data).muster == { cluster = { name = "web", size = 3 }, monitoring = { cloudwatch = true } }
    error_message = "The spec must have the name, the size and the metrics."
  }

  assert {
    condition     = keys(aws_vpc_security_group_ingress_rule.peer) == ["tcp/2224-2224", "tcp/7224-7224", "udp/5405-5405"]
    error_message = "Only the cluster's own ports may be open."
  }

  assert {
    condition     = aws_launch_template.node.maintenance_options[0].auto_recovery == "disabled" && aws_launch_template.node.block_device_mappings[0].ebs[0].encrypted == "true"
    error_message = "Automatic recovery must be off, and the root volume encrypted."
  }

  assert {
    condition     = alltrue(aws_instance.node[*].source_dest_check) && length(aws_route.overlay) == 0
    error_message = "Without an overlay address the network stays as it is."
  }

  assert {
    condition     = aws_cloudwatch_metric_alarm.unhealthy[0].treat_missing_data == "breaching"
    error_message = "A silent cluster must raise the alarm."
  }

  assert {
    condition     = aws_rbin_rule.volumes["EBS_VOLUME"].retention_period[0].retention_period_value == 7
    error_message = "A terminated node's root volume must stay recoverable."
  }
}

run "ranges_and_udp_are_opened" {
  command = plan

  variables {
    service_ports       = [53]
    service_port_ranges = [{ from = 53, protocol = "udp" }, { from = 7000, to = 7009 }, { from = 53 }]
    client_cidrs        = ["10.0.0.0/8"]
  }

  assert {
    condition = { for key, each in aws_vpc_security_group_ingress_rule.client : key => "${each.ip_protocol} ${each.from_port} ${each.to_port}" } == {
      "53/0" = "tcp 53 53", "udp/53-53/0" = "udp 53 53", "tcp/7000-7009/0" = "tcp 7000 7009"
    }
    error_message = "Each range needs one rule, and a TCP port its number as the key."
  }

  assert {
    condition     = length(setsubtract(["udp/53-53", "tcp/7000-7009"], keys(aws_vpc_security_group_ingress_rule.peer))) == 0
    error_message = "The nodes must reach the service too."
  }
}

run "load_balancer_does_not_forward_ranges" {
  command = plan

  variables {
    spec                = { address = [{ kind = "balancer", port = 53 }] }
    service_port_ranges = [{ from = 53, protocol = "udp" }]
    client_cidrs        = ["10.0.0.0/8"]
  }

  expect_failures = [check.load_balancer_ranges]
}

run "balancer_address_gets_a_load_balancer" {
  command = plan

  variables {
    subnet_ids    = ["subnet-1", "subnet-2", "subnet-3"]
    service_ports = [9187]
    client_cidrs  = ["10.0.0.0/8"]

    spec = {
      address = [
        { kind = "balancer", port = 5432 },
        { kind = "balancer", port = 80, target_port = 81 },
        { kind = "balancer", port = 443, target_group = "theirs" },
      ]
    }
  }

  assert {
    condition     = { for each in aws_lb_target_group.holder : each.name => each.port } == { muster-web-5432 = 15432, muster-web-80 = 81 }
    error_message = "Each port without a target group of its own needs the one that the nodes look for."
  }

  assert {
    condition     = keys(aws_lb_listener.this) == ["5432", "80"] && length(aws_lb_target_group.this) == 0 && aws_lb.this[0].internal
    error_message = "An internal load balancer must forward only those ports."
  }

  assert {
    condition = (
      [for each in aws_vpc_security_group_ingress_rule.target_port : each.from_port] == [15432, 81]
      && keys(aws_vpc_security_group_ingress_rule.load_balancer) == ["5432/0", "80/0"]
      && keys(aws_vpc_security_group_ingress_rule.client) == ["9187/0"]
    )
    error_message = "Clients must reach the service only through the load balancer."
  }

  assert {
    condition     = alltrue([for name in ["muster-web-80", "theirs"] : strcontains(aws_iam_role_policy.node.policy, "targetgroup/${name}/*")])
    error_message = "The nodes must be allowed to register."
  }
}

run "load_balancer_without_an_address" {
  command = plan

  variables {
    service_ports = [443]
    client_cidrs  = ["10.0.0.0/8"]
    load_balancer = {}
  }

  expect_failures = [aws_security_group.load_balancer]
}

run "load_balancer_in_front_of_an_overlay_address" {
  command = plan

  variables {
    subnet_ids    = ["subnet-1", "subnet-2", "subnet-3"]
    spec          = { address = [{ kind = "overlay", private_ip = "192.168.100.10", route_tables = ["rtb-1", "rtb-2"] }] }
    service_ports = [443]
    client_cidrs  = ["10.0.0.0/8"]
    load_balancer = {}
  }

  assert {
    condition     = [for each in aws_route.overlay : each.route_table_id] == ["rtb-1", "rtb-2"] && !anytrue(aws_instance.node[*].source_dest_check)
    error_message = "Each table needs the route, and each node must accept the address."
  }

  assert {
    condition     = tolist(aws_instance.node[*].subnet_id) == tolist(var.subnet_ids)
    error_message = "Each subnet gets one node."
  }

  assert {
    condition     = aws_lb_target_group_attachment.this["443"].target_id == "192.168.100.10" && aws_lb_target_group_attachment.this["443"].availability_zone == "all"
    error_message = "The overlay address must be the target, in all zones."
  }

  assert {
    condition     = aws_lb.this[0].internal && aws_lb.this[0].enable_cross_zone_load_balancing
    error_message = "The load balancer must be internal by default, and cross zones."
  }
}

run "second_link_and_remote_nodes" {
  command = plan

  variables {
    node_count = 5
    spec       = { corosync = { links = 2 }, remote = { max = 2, members = 3 } }
  }

  assert {
    condition     = length(aws_network_interface_attachment.link) == 5 && yamldecode(output.user_data).muster.cluster.size == 3
    error_message = "Each node needs a second interface, and only the members found the cluster."
  }

  assert {
    condition     = alltrue([for key in ["udp/5406-5406", "tcp/3121-3121"] : contains(keys(aws_vpc_security_group_ingress_rule.peer), key)])
    error_message = "The second link and Pacemaker Remote need their ports."
  }
}

run "nothing_optional" {
  command = plan

  variables {
    monitoring      = false
    systems_manager = false
    placement       = "none"
    spec            = { secret = { source = "file" } }
  }

  assert {
    condition     = length(aws_sns_topic.alarm) + length(aws_ssm_document.inspect) + length(aws_placement_group.this) + length(aws_secretsmanager_secret.token) == 0
    error_message = "Optional resources must be absent."
  }

  assert {
    condition     = !strcontains(output.user_data, "monitoring") && !strcontains(aws_iam_role_policy.node.policy, "cloudwatch")
    error_message = "Nodes must not publish metrics."
  }
}

run "invalid_variables" {
  command = plan

  variables {
    node_count    = 2.5
    client_cidrs  = ["10.0.0.1"]
    service_ports = [0]
    tags          = { "muster:cluster" = "other" }
    alarm_emails  = ["none", "on-call@example.com"]

    service_port_ranges = [{ from = 9, to = 8 }]
  }

  expect_failures = [var.node_count, var.client_cidrs, var.service_ports, var.service_port_ranges, var.tags, var.alarm_emails]
}

run "secondary_address_across_subnets" {
  command = plan

  variables {
    subnet_ids = ["subnet-1", "subnet-2"]
    spec       = { address = [{ private_ip = "10.0.0.68" }] }
  }

  expect_failures = [aws_security_group.node]
}

run "secondary_address_outside_the_subnet" {
  command = plan

  variables {
    spec = { address = [{ private_ip = "10.0.1.68" }] }
  }

  expect_failures = [aws_security_group.node]
}

run "overlay_address_inside_the_vpc" {
  command = plan

  variables {
    spec = { address = [{ kind = "overlay", private_ip = "10.0.9.9", route_tables = ["rtb-1"] }] }
  }

  expect_failures = [aws_security_group.node]
}

run "eight_spread_nodes_in_one_zone" {
  command = plan

  variables {
    node_count = 8
  }

  expect_failures = [terraform_data.founding]
}

run "inline_token" {
  command = plan

  variables {
    spec = { secret = { source = "inline", token = "x" } }
  }

  expect_failures = [terraform_data.founding]
}

run "fewer_nodes_than_founders" {
  command = plan

  variables {
    spec = { cluster = { size = 5 } }
  }

  expect_failures = [terraform_data.founding]
}

run "public_addresses_with_an_elastic_ip" {
  command = plan

  override_data {
    target = data.aws_subnet.node
    values = { vpc_id = "vpc-1", cidr_block = "10.0.0.0/24", availability_zone = "eu-west-1a", map_public_ip_on_launch = true }
  }

  variables {
    spec = { address = [{ private_ip = "10.0.0.68", elastic_ip = "allocate" }] }
  }

  expect_failures = [check.public_addresses]
}

run "public_addresses_with_a_second_link" {
  command = plan

  override_data {
    target = data.aws_subnet.node
    values = { vpc_id = "vpc-1", cidr_block = "10.0.0.0/24", availability_zone = "eu-west-1a", map_public_ip_on_launch = true }
  }

  variables {
    spec = { corosync = { links = 2 } }
  }

  expect_failures = [check.public_addresses]
}

run "public_addresses_with_endpoints" {
  command = plan

  override_data {
    target = data.aws_subnet.node
    values = { vpc_id = "vpc-1", cidr_block = "10.0.0.0/24", availability_zone = "eu-west-1a", map_public_ip_on_launch = true }
  }

  variables {
    spec              = { address = [{ private_ip = "10.0.0.68", elastic_ip = "allocate" }] }
    has_vpc_endpoints = true
  }
}

run "public_addresses_alone" {
  command = plan

  override_data {
    target = data.aws_subnet.node
    values = { vpc_id = "vpc-1", cidr_block = "10.0.0.0/24", availability_zone = "eu-west-1a", map_public_ip_on_launch = true }
  }

  variables {
    spec = {}
  }
}

run "load_balancer_in_a_subnet_without_the_route" {
  command = plan

  override_data {
    target = data.aws_route_tables.subnet
    values = { ids = ["rtb-9"] }
  }

  variables {
    spec          = { address = [{ kind = "overlay", private_ip = "192.168.100.10", route_tables = ["rtb-1"] }] }
    service_ports = [443]
    client_cidrs  = ["10.0.0.0/8"]
    load_balancer = { internal = false, subnet_ids = ["subnet-9"] }
  }

  expect_failures = [check.load_balancer_routes, check.node_routes]
}

run "secret_of_another_account_without_its_key" {
  command = plan

  variables {
    spec = { secret = { name = "arn:aws:secretsmanager:eu-west-1:444455556666:secret:shared-AbCdEf" } }
  }

  expect_failures = [check.secret_key]
}

run "no_data_volume_by_default" {
  command = plan

  assert {
    condition     = keys(yamldecode(output.user_data)) == ["muster"] && length(aws_launch_template.node.block_device_mappings) == 1 && length(aws_dlm_lifecycle_policy.snapshots) == 0
    error_message = "Without data_volume nothing may change."
  }
}

run "data_volume_outlives_its_instance" {
  command = plan

  variables {
    data_volume  = { size_gib = 50 }
    cloud_config = { runcmd = ["echo ours", ["muster", "wait"]] }
    spec = {
      fencing  = { agent = "fence_kdump" }
      resource = [{ id = "db", agent = "ocf:muster:postgresql", clone = { promotable = true, notify = true }, options = { archive = "none" } }]
    }
  }

  assert {
    condition = alltrue([
      for ebs in aws_launch_template.node.block_device_mappings[1].ebs :
      ebs.delete_on_termination == "false" && ebs.encrypted == "true" && ebs.volume_size == 50
    ])
    error_message = "The volume must be encrypted, and kept."
  }

  assert {
    condition     = slice(yamldecode(output.user_data).bootcmd[0], 2, 4) == [aws_launch_template.node.block_device_mappings[1].device_name, "/var/lib/muster-data"]
    error_message = "Every boot must mount that volume."
  }

  assert {
    condition     = slice(yamldecode(output.user_data).runcmd, 1, 3) == ["echo ours", ["muster", "wait"]]
    error_message = "The user's commands must follow the module's."
  }

  assert {
    condition     = strcontains(aws_iam_role_policy.node.policy, "ec2:DescribeVolumes")
    error_message = "A node must be able to find its volume."
  }

  assert {
    condition     = aws_dlm_lifecycle_policy.snapshots[0].policy_details[0].schedule[0].retain_rule[0].count == 14
    error_message = "Snapshots must be on, and retained by count."
  }
}

run "every_volume_of_the_image_is_encrypted" {
  command = plan

  override_data {
    target = data.aws_ami.node
    values = {
      root_device_name = "/dev/xvda"
      block_device_mappings = [
        { device_name = "/dev/xvda", ebs = { volume_size = "8" }, no_device = "", virtual_name = "" },
        { device_name = "/dev/sdb", ebs = {}, no_device = "", virtual_name = "ephemeral0" },
        { device_name = "/dev/sdg", ebs = { volume_size = "4" }, no_device = "", virtual_name = "" },
      ]
    }
  }

  assert {
    condition     = { for each in aws_launch_template.node.block_device_mappings : each.device_name => each.ebs[0].encrypted } == { "/dev/xvda" = "true", "/dev/sdg" = "true" }
    error_message = "Each EBS volume of the image must be encrypted, and no other device named."
  }
}

run "data_volume_from_a_snapshot_without_a_schedule" {
  command = plan

  variables {
    data_volume = { size_gib = 50, snapshot_id = "snap-1", snapshots = { keep = 0 } }
  }

  assert {
    condition     = aws_launch_template.node.block_device_mappings[1].ebs[0].snapshot_id == "snap-1" && length(aws_iam_role.snapshots) == 0
    error_message = "The volume must start from the snapshot, and have no schedule."
  }
}

run "database_beside_the_data_volume_is_refused" {
  command = plan

  variables {
    data_volume = { size_gib = 50, path = "/var/lib/muster" }
    spec        = { resource = [{ id = "db", agent = "ocf:muster:postgresql", clone = { promotable = true, notify = true }, options = { archive = "none" } }] }
  }

  expect_failures = [terraform_data.saved_data]
}

run "database_without_a_data_volume_is_refused" {
  command = plan

  variables {
    spec = { resource = [{ id = "db", agent = "ocf:muster:postgresql", clone = { promotable = true, notify = true }, options = { archive = "none" } }] }
  }

  expect_failures = [terraform_data.saved_data]
}

# The type is checked without the launch template, because only recent providers know it.
run "adaptive_volume_with_throughput" {
  command = plan

  plan_options {
    target = [terraform_data.grown_volumes]
  }

  variables {
    data_volume = { size_gib = 50, type = "gp3a", iops = 1000, throughput = 250 }
  }
}

run "adaptive_volume_with_iops" {
  command = plan

  plan_options {
    target = [terraform_data.grown_volumes]
  }

  variables {
    data_volume = { size_gib = 50, type = "io2a", iops = 100 }
  }
}

run "adaptive_volume_without_its_iops_is_refused" {
  command = plan

  variables {
    data_volume = { size_gib = 50, type = "io2a" }
  }

  expect_failures = [var.data_volume]
}

run "shared_disk_keeps_its_snapshots_by_count" {
  command = plan

  variables {
    spec = {
      shared_disk = [{ name = "data", create = { size = 4, iops = 100, format = "xfs" } }]
      resource    = [{ id = "web", agent = "systemd:nginx", health = false, data = { directory = "/var/www", on = "data" } }]
    }
  }

  assert {
    condition     = alltrue([for rule in aws_dlm_lifecycle_policy.snapshots[0].policy_details[0].schedule[0].retain_rule : rule.count == 14 && rule.interval == null])
    error_message = "The last good snapshots must outlast a failing schedule."
  }
}

run "nobody_gets_the_alarms" {
  command = plan

  variables {
    alarm_emails = ["none"]
  }

  assert {
    condition     = length(aws_sns_topic_subscription.email) == 0 && aws_sns_topic.alarm[0].tags["muster:alarm-emails"] == "none"
    error_message = "The topic must have the owner's answer, and no subscription."
  }
}

run "data_volume_over_the_root_is_refused" {
  command = plan

  variables {
    data_volume = { size_gib = 50, path = "/" }
  }

  expect_failures = [var.data_volume]
}

run "unsupported_snapshot_interval_is_refused" {
  command = plan

  variables {
    data_volume = { size_gib = 50, snapshots = { every_hours = 5 } }
  }

  expect_failures = [var.data_volume]
}

run "clients_that_cannot_reach_an_overlay_address" {
  command = plan

  variables {
    spec         = { address = [{ kind = "overlay", private_ip = "192.168.100.10", route_tables = ["rtb-1"] }] }
    client_cidrs = ["10.0.1.0/24", "0.0.0.0/0", "172.16.1.0/24", "172.17.1.0/24", "10.9.0.0/16", "203.0.113.0/24"]
  }

  assert {
    condition     = local.clients_without_overlay == ["10.9.0.0/16", "172.17.1.0/24", "203.0.113.0/24"] && local.internet_clients == ["203.0.113.0/24"]
    error_message = "Only the VPC and the transit gateway reach the address, and the longest prefix decides."
  }

  expect_failures = [check.overlay_clients, check.internet_clients]
}

run "load_balancer_serves_those_clients" {
  command = plan

  variables {
    spec              = { address = [{ kind = "overlay", private_ip = "192.168.100.10", route_tables = ["rtb-1"] }] }
    service_ports     = [443]
    client_cidrs      = ["172.17.1.0/24", "203.0.113.0/24"]
    load_balancer     = { internal = false, proxy_protocol = true }
    iam_role_policies = { logs = "arn:aws:iam::aws:policy/CloudWatchAgentServerPolicy" }
  }

  assert {
    condition     = aws_lb_target_group.this["443"].proxy_protocol_v2 && keys(aws_iam_role_policy_attachment.node) == ["logs"]
    error_message = "The options must reach their resources."
  }
}

run "public_entry_in_a_private_subnet" {
  command = plan

  override_data {
    target = data.aws_route_table.subnet
    values = { routes = [] }
  }

  variables {
    spec          = { address = [{ private_ip = "10.0.0.68", elastic_ip = "allocate" }] }
    service_ports = [443]
    client_cidrs  = ["0.0.0.0/0"]
    load_balancer = { internal = false }
  }

  expect_failures = [check.load_balancer_subnets, check.elastic_ip_subnet]
}

run "warning_of_muster_check" {
  command = plan

  variables {
    spec = { fencing = { prove = "none" } }
  }

  expect_failures = [check.spec]
}

run "group_behind_a_load_balancer" {
  command = plan

  variables {
    subnet_ids    = ["subnet-1", "subnet-2", "subnet-3"]
    service_ports = [443]
    client_cidrs  = ["10.0.0.0/16"]
    load_balancer = {}
    spec = {
      auto-scaling = { enabled = true }
      address      = [{ kind = "overlay", private_ip = "192.168.100.11", route_tables = ["rtb-1", "rtb-2", "rtb-3"] }]
    }
  }

  assert {
    condition     = length(aws_instance.node) == 0 && aws_autoscaling_group.this[0].desired_capacity == 3
    error_message = "The group must launch all nodes."
  }

  assert {
    condition     = contains(aws_autoscaling_group.this[0].suspended_processes, "HealthCheck")
    error_message = "The health check must not replace a fenced node."
  }

  assert {
    condition     = aws_lb_target_group_attachment.this["443"].target_id == "192.168.100.11" && alltrue([for each in aws_route.overlay : each.network_interface_id == aws_network_interface.first_route_target[0].id])
    error_message = "The load balancer and the routes must not depend on an instance."
  }
}

run "group_without_room_for_a_roll" {
  command = plan

  variables {
    node_count = 7
    spec       = { auto-scaling = { enabled = true } }
  }

  expect_failures = [aws_autoscaling_group.this]
}

run "neither_image_nor_package" {
  command = plan

  variables {
    image_id = null
  }

  expect_failures = [var.image_id]
}

run "file_that_is_no_package" {
  command = plan

  variables {
    install = { package = "main.tf" }
  }

  expect_failures = [var.install]
}

run "user_data_beyond_the_limit" {
  command = plan

  variables {
    cloud_config = { runcmd = [for index in range(600) : base64sha256(tostring(index))] }
  }

  expect_failures = [aws_launch_template.node]
}

# The remaining runs share a state.
run "first_routes" {
  variables {
    keep_deleted_volumes_days = 0 # or muster would ask AWS when the state is destroyed

    spec = { address = [{ kind = "overlay", private_ip = "192.168.100.10", route_tables = ["rtb-2", "rtb-1"] }] }
  }
}

run "routes_follow_their_tables" {
  command = plan

  variables {
    spec = { address = [{ kind = "overlay", private_ip = "192.168.100.10", route_tables = ["rtb-1", "rtb-3"] }] }
  }

  assert {
    condition     = { for key, each in aws_route.overlay : key => each.route_table_id } == { "192.168.100.10/1" = "rtb-1", "192.168.100.10/rtb-3" = "rtb-3" }
    error_message = "Adding and removing other tables must leave a route alone."
  }

  assert {
    condition     = aws_route.overlay["192.168.100.10/rtb-3"].network_interface_id == "eni-holder"
    error_message = "A new route must lead to the address's holder."
  }
}
