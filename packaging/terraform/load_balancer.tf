# One Network Load Balancer, with two kinds of target group. For a balancer address of the spec, the
# nodes register themselves and only the holder is healthy. Otherwise the only target is the floating
# address, for clients that cannot use the VPC's route tables. A failover changes nothing here.

locals {
  # Service port -> target port. A target group that the spec names belongs to somebody else.
  holder_ports = { for port, each in local.outline.balancers : port => each.target_port if !each.is_given }

  balanced = var.load_balancer != null || length(local.holder_ports) > 0
  balancer = var.load_balancer != null ? var.load_balancer : {
    internal = true, subnet_ids = null, address = null, proxy_protocol = false, preserve_client_ip = false
  }

  targets_ip     = local.balanced && (length(local.holder_ports) == 0 ? true : local.balancer.address != null)
  balanced_ports = setsubtract([for port in var.service_ports : tostring(port) if local.targets_ip], keys(local.holder_ports))
  listener_ports = setunion(local.balanced_ports, keys(local.holder_ports))
  balanced_ip = one([
    for each in local.floating_ips : each
    if local.targets_ip ? each.private_ip == try(coalesce(local.balancer.address, local.floating_ips[0].private_ip), null) : false
  ])

  balancer_subnet_ids = local.balanced ? coalesce(local.balancer.subnet_ids, var.subnet_ids) : []
}

resource "aws_security_group" "load_balancer" {
  count = local.balanced ? 1 : 0

  name_prefix = "muster-${var.name}-lb-"
  description = "Load balancer of muster cluster ${var.name}"
  vpc_id      = var.vpc_id
  tags        = local.tags

  lifecycle {
    precondition {
      condition     = length(local.listener_ports) > 0 && length(var.client_cidrs) > 0
      error_message = "A load balancer needs client_cidrs, and service_ports or a balancer address in the spec."
    }

    precondition {
      condition     = !local.targets_ip || local.balanced_ip != null
      error_message = "A load balancer needs an IP address of the spec as its target."
    }

    precondition {
      condition     = keys(local.derived.target_groups) == keys(local.outline.balancers)
      error_message = "The module cannot tell the balancer's ports from the input spec. Move the addresses into spec_file."
    }

    precondition {
      condition = local.balanced_ip == null ? true : local.balanced_ip.kind != "overlay" || anytrue([
        for block in local.private_blocks :
        cidrsubnet("${local.balanced_ip.private_ip}/${split("/", block)[1]}", 0, 0) == block
      ])
      error_message = "A load balancer accepts only overlay addresses in 10.0.0.0/8, 100.64.0.0/10, 172.16.0.0/12 or 192.168.0.0/16."
    }
  }
}

# By address: a reference to the nodes' group does not cover an overlay address.
resource "aws_vpc_security_group_egress_rule" "load_balancer" {
  for_each = local.balanced_ports

  security_group_id = aws_security_group.load_balancer[0].id
  description       = "The floating address"
  cidr_ipv4         = "${local.balanced_ip.private_ip}/32"
  ip_protocol       = "tcp"
  from_port         = each.key
  to_port           = each.key
  tags              = local.tags
}

resource "aws_vpc_security_group_ingress_rule" "from_load_balancer" {
  for_each = local.balanced_ports

  security_group_id            = aws_security_group.node.id
  referenced_security_group_id = aws_security_group.load_balancer[0].id
  description                  = "Load balancer"
  ip_protocol                  = "tcp"
  from_port                    = each.key
  to_port                      = each.key
  tags                         = local.tags
}

resource "aws_lb" "this" {
  count = local.balanced ? 1 : 0

  name_prefix        = "muster"
  load_balancer_type = "network"
  internal           = local.balancer.internal
  subnets            = local.balancer_subnet_ids
  security_groups    = [aws_security_group.load_balancer[0].id]
  tags               = local.tags

  # The one healthy target may be in any zone.
  enable_cross_zone_load_balancing = true
}

resource "aws_lb_target_group" "this" {
  for_each = local.balanced_ports

  name_prefix = "muster"
  vpc_id      = aws_security_group.load_balancer[0].vpc_id
  target_type = "ip"
  protocol    = "TCP"
  port        = each.key
  tags        = local.tags

  proxy_protocol_v2 = local.balancer.proxy_protocol

  health_check {
    protocol            = "TCP"
    interval            = 5
    timeout             = 4
    healthy_threshold   = 2
    unhealthy_threshold = 2
  }
}

resource "aws_lb_target_group_attachment" "this" {
  for_each = local.balanced_ports

  target_group_arn = aws_lb_target_group.this[each.key].arn
  target_id        = local.balanced_ip.private_ip
  port             = each.key

  # Required for an address outside the VPC.
  availability_zone = local.balanced_ip.kind == "overlay" ? "all" : null
}

resource "aws_vpc_security_group_egress_rule" "target_port" {
  for_each = local.holder_ports

  security_group_id            = aws_security_group.load_balancer[0].id
  referenced_security_group_id = aws_security_group.node.id
  description                  = "Clients and health checks"
  ip_protocol                  = "tcp"
  from_port                    = each.value
  to_port                      = each.value
  tags                         = local.tags
}

resource "aws_vpc_security_group_ingress_rule" "target_port" {
  for_each = local.holder_ports

  security_group_id            = aws_security_group.node.id
  referenced_security_group_id = aws_security_group.load_balancer[0].id
  description                  = "Load balancer"
  ip_protocol                  = "tcp"
  from_port                    = each.value
  to_port                      = each.value
  tags                         = local.tags
}

# The nodes find it by its name. The Auto Scaling group does not know it: to that, a standby would be
# unhealthy.
resource "aws_lb_target_group" "holder" {
  for_each = local.holder_ports

  name        = local.derived.target_groups[each.key]
  vpc_id      = aws_security_group.load_balancer[0].vpc_id
  target_type = "ip"
  protocol    = "TCP"
  port        = each.value
  tags        = local.tags

  deregistration_delay = 30
  preserve_client_ip   = local.balancer.preserve_client_ip
  proxy_protocol_v2    = local.balancer.proxy_protocol

  # The fastest that AWS allows.
  health_check {
    protocol            = "TCP"
    interval            = 5
    timeout             = 2
    healthy_threshold   = 2
    unhealthy_threshold = 2
  }

  # Each node registers with its port, and a new default would replace the group.
  lifecycle {
    ignore_changes = [port]
  }
}

resource "aws_lb_listener" "this" {
  for_each = local.listener_ports

  load_balancer_arn = aws_lb.this[0].arn
  protocol          = "TCP"
  port              = each.key
  tags              = local.tags

  tcp_idle_timeout_seconds = var.idle_timeout_seconds

  default_action {
    type             = "forward"
    target_group_arn = merge(aws_lb_target_group.this, aws_lb_target_group.holder)[each.key].arn
  }
}
