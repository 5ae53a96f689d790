"""muster-monitor: publishes health to CloudWatch, and sends findings and repairs to `[[alert]]`."""
