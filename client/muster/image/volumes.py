"""The volumes of an instance that is launched from an image."""

from muster.aws import Answer, Aws
from muster.errors import ClientError

# What a launch may set, by type. EC2 describes the IOPS of other types too, but rejects them.
PERFORMANCE = {
    **dict.fromkeys(("gp3", "gp3a"), ("Iops", "Throughput")),
    **dict.fromkeys(("io1", "io2", "io2a"), ("Iops",)),
}


def describe_image(aws: Aws, image_id: str) -> Answer:
    """Return an item of DescribeImages. Raises ClientError."""
    [image] = aws.call("ec2", "describe_images", ImageIds=[image_id])["Images"] or [None]
    if image is None:
        raise ClientError(f"image {image_id} is deregistered", fix="pass another --image")
    found: Answer = image
    return found


def encrypt_all(image: Answer) -> dict[str, Answer]:
    """Return, by device, the mappings that encrypt an image's volumes and change nothing else."""
    names = [each["DeviceName"] for each in image.get("BlockDeviceMappings", []) if "Ebs" in each]
    devices = dict.fromkeys((image["RootDeviceName"], *names))
    return {name: {"DeviceName": name, "Ebs": {"Encrypted": True}} for name in devices}
