variable "name" {
  description = "The cluster's name."
  type        = string
  default     = "postgres"
}

variable "image_id" {
  description = "An AMI with muster, PostgreSQL and nftables installed."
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
  description = "One subnet in each of three availability zones. Each needs its own way to AWS's APIs."
  type        = list(string)
}

variable "volume_gib" {
  description = "The size of each node's data volume."
  type        = number
  default     = 100
}

variable "alarm_emails" {
  description = "Recipients of the health alarm."
  type        = set(string)
  default     = []
}

variable "bucket" {
  description = "The name of a new bucket for the archive, as in muster.toml."
  type        = string

  validation {
    condition     = strcontains(file("${path.module}/muster.toml"), var.bucket)
    error_message = "Write this bucket's name into muster.toml too, as the archive."
  }
}
