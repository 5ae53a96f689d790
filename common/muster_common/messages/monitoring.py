"""Messages of muster-monitor, and of the checks of the host and of Corosync's links."""

from muster_common.messages.message import Message, Severity

DAEMON_SILENT = Message(
    "monitor-daemon-silent",
    "musterd does not answer",
    why="the cluster runs on, but this node neither repairs nor reports it",
    fix="sudo systemctl status musterd; sudo journalctl -u musterd -n 50",
)
NODE_NOT_FORMED = Message(
    "monitor-node-not-formed",
    "{node} is not part of a formed cluster",
    why="it is in phase {phase}: {reason}",
    fix="on that node: muster status",
    severity=Severity.WARNING,
)
MONITOR_NOT_RUNNING = Message(
    "monitor-not-running",
    "muster-monitor is not running",
    why="this node publishes no health metrics, and sends no findings to [[alert]] targets",
    fix="sudo systemctl start muster-monitor; sudo journalctl -u muster-monitor -n 50",
    severity=Severity.WARNING,
)
METRICS_UNPUBLISHED = Message(
    "monitor-cloudwatch-failing",
    "this node cannot publish metrics to CloudWatch",
    why="{why}",
    fix="allow cloudwatch:PutMetricData for the namespace Muster in the nodes' role, and check"
    " that the node reaches CloudWatch (without a NAT gateway: a VPC endpoint for `monitoring`)",
    severity=Severity.WARNING,
)
METRICS_PUBLISHED = Message(
    "monitor-cloudwatch-ok", "this node publishes metrics to CloudWatch", severity=Severity.OK
)
ALERT_UNDELIVERED = Message(
    "monitor-alert-undelivered",
    "the latest notification to [[alert]] {alert} was not delivered",
    why="{why}",
    fix="sudo journalctl -u muster-monitor -n 50; correct the recipient or its permissions",
    severity=Severity.WARNING,
)

TIME_SERVICE_MISSING = Message(
    "host-time-service-missing",
    "no time synchronization service is running",
    why="AWS rejects calls, fences included, from a clock that is five minutes off",
    fix="install chrony, add `server 169.254.169.123 prefer iburst` to its configuration, and"
    " enable it",
    severity=Severity.WARNING,
)
TIME_UNSYNCHRONIZED = Message(
    "host-time-unsynchronized",
    "{service} is running, but has not synchronized the clock",
    why="AWS rejects calls, fences included, from a clock that is five minutes off",
    fix="use 169.254.169.123, the Amazon Time Sync Service, as its server; that needs no route",
    severity=Severity.WARNING,
)
TIME_UNPROVEN = Message(
    "host-time-unproven",
    "cannot tell whether the clock is synchronized",
    why="{why}",
    severity=Severity.UNPROVEN,
)
TIME_SYNCHRONIZED = Message(
    "host-time-synchronized", "{service} synchronizes the clock{source}", severity=Severity.OK
)
TIME_SCALED = Message(
    "time-scaled",
    "{path} multiplies muster's pauses and polling periods by {factor}",
    why="the file is meant for tests: this node retries sooner, and calls AWS more often",
    fix="echo 1 | sudo tee {path}; "
    "sudo systemctl try-restart musterd muster-supervisor muster-monitor",
    severity=Severity.WARNING,
)
JOURNAL_VOLATILE = Message(
    "host-journal-volatile",
    "the journal is not persistent",
    why="a fence erases the logs that would explain it",
    fix="sudo mkdir -p /etc/systemd/journald.conf.d; printf '[Journal]\\nStorage=persistent\\n' |"
    " sudo tee /etc/systemd/journald.conf.d/zz-persistent.conf;"
    " sudo systemctl restart systemd-journald; sudo journalctl --flush",
    severity=Severity.WARNING,
)
JOURNAL_PERSISTENT = Message(
    "host-journal-persistent", "the journal is persistent", severity=Severity.OK
)
KDUMP_ON = Message(
    "host-kdump-on",
    "kdump is enabled",
    why="after a kernel panic the fence cuts the dump off; AWS advises against kdump on cluster"
    " nodes",
    fix="sudo systemctl disable --now {unit}",
    severity=Severity.WARNING,
)
UPGRADES_UNATTENDED = Message(
    "host-upgrades-unattended",
    "unattended upgrades can restart Corosync and Pacemaker",
    why="they run on all nodes within the same hour, without a check of quorum",
    fix="on every node: printf 'Unattended-Upgrade::Package-Blacklist:: \"%s\";' corosync"
    " pacemaker | sudo tee -a /etc/apt/apt.conf.d/90muster",
    severity=Severity.WARNING,
)
LOGS_UNROTATED = Message(
    "host-logs-unrotated",
    "log files grow until the disk is full",
    why="nothing runs the rules in /etc/logrotate.d",
    fix="on every node: {command}",
    severity=Severity.WARNING,
)
KDUMP_FENCED = Message(
    "host-kdump-fenced", "kdump is enabled, and fence_kdump waits for it", severity=Severity.OK
)
KDUMP_OFF = Message("host-kdump-off", "kdump is disabled", severity=Severity.OK)

AUTO_RECOVERY_ON = Message(
    "instance-auto-recovery-on",
    "EC2's automatic recovery is enabled for {instance}",
    why="after a host failure it competes with fencing for the instance; AWS advises against it"
    " for cluster nodes",
    fix="aws ec2 modify-instance-maintenance-options --instance-id {instance}"
    " --auto-recovery disabled",
    severity=Severity.WARNING,
)
AUTO_RECOVERY_OFF = Message(
    "instance-auto-recovery-off",
    "EC2's automatic recovery is disabled for {count} instances",
    severity=Severity.OK,
)

COROSYNC_CONF_DIFFERS = Message(
    "corosync-conf-differs",
    "corosync.conf is not the same on all members",
    why="{groups}; a member with other settings may not rejoin after its next restart",
    fix="compare /etc/corosync/corosync.conf on these nodes; then, on one with the right file:"
    " sudo pcs cluster sync",
    severity=Severity.WARNING,
)
COROSYNC_CONF_UNKNOWN = Message(
    "corosync-conf-unknown",
    "cannot compare corosync.conf with {nodes}",
    why="musterd does not answer there, or is too busy to read the file",
    severity=Severity.UNPROVEN,
)
COROSYNC_CONF_SAME = Message(
    "corosync-conf-same", "corosync.conf is the same on {count} members", severity=Severity.OK
)
LINK_DOWN = Message(
    "corosync-link-down",
    "Corosync's link {link} to {nodes} is down",
    why="the cluster runs on its other links",
    fix="sudo corosync-cfgtool -s; check that link's interface, routes and security groups",
    severity=Severity.WARNING,
)
ALARMS_UNCONFIRMED = Message(
    "alarms-unconfirmed",
    "the alarms reach nobody",
    why="{recipients} must first confirm the subscription",
    fix="open the link in the message from AWS Notifications. It expires after two days;"
    " `tofu apply` then sends another",
    severity=Severity.WARNING,
)
ALARMS_WITHOUT_RECIPIENT = Message(
    "alarms-without-recipient",
    "the alarms reach nobody",
    why="nobody is subscribed to {topics}, and AWS deletes a subscription that stays unconfirmed",
    fix="set alarm_emails in main.tf, run `tofu apply`, and confirm AWS's email."
    ' To go without, write alarm_emails = ["none"]. In the template, it is AlarmEmail',
    severity=Severity.WARNING,
)
ALARMS_DISABLED = Message(
    "alarms-disabled",
    "the alarms reach nobody",
    why="{alarm} has no action, or its actions are disabled",
    fix="run `tofu apply`, or `aws cloudwatch enable-alarm-actions --alarm-names {alarm}`",
    severity=Severity.WARNING,
)
ALARMS_TOPIC_MISSING = Message(
    "alarms-topic-missing",
    "the alarms reach nobody",
    why="their topic {topics} does not exist",
    fix="run `tofu apply`, and confirm AWS's email",
    severity=Severity.WARNING,
)
ALARMS_UNCHECKED = Message(
    "alarms-unchecked",
    "muster could not look whether the alarms reach anybody",
    why="{why}",
    fix="{fix}",
    severity=Severity.UNPROVEN,
)
ALARMS_DELIVERED = Message(
    "alarms-have-recipient", "the alarms notify {recipients}", severity=Severity.OK
)
ALARMS_DECLINED = Message(
    "alarms-recipient-none", "the alarms have no recipient, by choice", severity=Severity.OK
)
