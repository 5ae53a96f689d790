resource "aws_sns_topic" "alarm" {
  count = var.monitoring ? 1 : 0

  name = "muster-${var.name}"

  # `muster doctor` reads the owner's refusal from this tag.
  tags = merge(local.tags, { for each in setintersection(var.alarm_emails, ["none"]) : "muster:alarm-emails" => each })
}

resource "aws_sns_topic_subscription" "email" {
  for_each = setsubtract(var.alarm_emails, ["none"])

  topic_arn = aws_sns_topic.alarm[0].arn
  protocol  = "email"
  endpoint  = each.key
}

resource "aws_cloudwatch_metric_alarm" "unhealthy" {
  count = var.monitoring ? 1 : 0

  alarm_name        = "muster-${var.name}-unhealthy"
  alarm_description = "A node reports a problem, or no node reports. Run: muster status --cluster ${var.name}"
  tags              = local.tags

  namespace           = "Muster"
  metric_name         = "Healthy"
  dimensions          = { Cluster = var.name }
  statistic           = "Minimum"
  period              = 60
  comparison_operator = "LessThanThreshold"
  threshold           = 1
  evaluation_periods  = 3
  datapoints_to_alarm = 3
  treat_missing_data  = "breaching"

  alarm_actions = aws_sns_topic.alarm[*].arn
  ok_actions    = aws_sns_topic.alarm[*].arn

  # Created after the nodes and deleted before them, so that neither is reported as an outage.
  depends_on = [aws_autoscaling_group.this, aws_instance.node]
}

locals {
  warning_alarms = {
    backups = { metric = "BackupProblems", text = "A backup has failed, is overdue or cannot be checked." }
    space   = { metric = "SpaceProblems", text = "A file system of a node is filling up." }
  }
}

resource "aws_cloudwatch_metric_alarm" "warning" {
  for_each = { for name, alarm in local.warning_alarms : name => alarm if var.monitoring }

  alarm_name        = "muster-${var.name}-${each.key}"
  alarm_description = "${each.value.text} Run: muster status --cluster ${var.name}"
  tags              = local.tags

  namespace           = "Muster"
  metric_name         = each.value.metric
  dimensions          = { Cluster = var.name }
  statistic           = "Maximum"
  period              = 60
  comparison_operator = "GreaterThanThreshold"
  threshold           = 0
  evaluation_periods  = 15
  datapoints_to_alarm = 10

  # Silence is no recovery, and the alarm `unhealthy` reports it.
  treat_missing_data = "ignore"

  alarm_actions = aws_sns_topic.alarm[*].arn
  ok_actions    = aws_sns_topic.alarm[*].arn
}

resource "aws_ssm_document" "inspect" {
  count = var.systems_manager ? 1 : 0

  name          = "muster-inspect-${var.name}"
  document_type = "Command"
  content       = file("${path.module}/files/inspect-document.json")
  tags          = local.tags
}
