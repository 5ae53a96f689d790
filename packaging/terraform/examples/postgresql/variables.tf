variable "name" {
  description = "The cluster's name."
  type        = string
  default     = "postgres"
}

variable "image_id" {
  description = "An AMI with muster, PostgreSQL and pgBackRest installed."
  type        = string
}

variable "instance_type" {
  description = "A Nitro instance type of the image's architecture."
  type        = string
  default     = "m7i.large"
}

variable "vpc_id" {
  description = "The existing VPC."
  type        = string
}

variable "subnet_ids" {
  description = "One subnet in each of three availability zones. Nodes must reach S3 from there."
  type        = list(string)
}

variable "bucket" {
  description = "The name of a new bucket for the archive and for backups of the configuration, as in muster.toml."
  type        = string

  validation {
    condition     = strcontains(file("${path.module}/muster.toml"), var.bucket)
    error_message = "Write this bucket's name into muster.toml too, as the archive and in [backup]."
  }
}

variable "volume_gib" {
  description = "The size of each node's data volume."
  type        = number
  default     = 100
}

variable "snapshot_id" {
  description = "A snapshot that the data volumes of new nodes start from."
  type        = string
  default     = null
}

variable "alarm_emails" {
  description = "Recipients of the health alarm."
  type        = set(string)
  default     = []
}
