# Replaces one node by a new one with another image: see README.md.
schemaVersion: "0.3"
description: Launches a new node of a muster cluster, has the old one leave, and terminates it.
assumeRole: "{{ AutomationAssumeRole }}"
parameters:
  InstanceId:
    type: String
    description: The node to replace
    allowedPattern: "^i-[0-9a-f]{17}$"
  ImageId:
    type: String
    description: The image of the new node
    allowedPattern: "^ami-[0-9a-f]{17}$"
  LaunchTemplateId:
    type: String
    description: What the new node is launched from, such as the output Template of cluster.yaml
    allowedPattern: "^lt-[0-9a-f]{17}$"
  AutomationAssumeRole:
    type: String
    description: ARN of the role that does it; your own rights when empty
    default: ""
mainSteps:
  - name: healthy
    action: aws:runCommand
    onFailure: Abort
    inputs:
      DocumentName: AWS-RunShellScript
      InstanceIds: ["{{ InstanceId }}"]
      Parameters:
        commands: ["muster wait --for healthy --timeout 300 --quiet"]
  # Launches from the template's latest version, with the old node's subnets, tenancy and volume
  # encryption. Fails before the launch if the new node would lack anything else of the old one.
  - name: launch
    action: aws:executeScript
    onFailure: Abort
    inputs:
      Runtime: python3.11
      Handler: launch
      InputPayload:
        Old: "{{ InstanceId }}"
        Image: "{{ ImageId }}"
        Template: "{{ LaunchTemplateId }}"
        Token: "{{ automation:EXECUTION_ID }}"
      Script: |
        import boto3
        from botocore.exceptions import ClientError

        def refuse(why):
            raise RuntimeError(f"nothing was launched: {why}; see docs/replacing-nodes.md")

        def index(interface):
            return interface["Attachment"]["DeviceIndex"]

        def check(ec2, old):
            tags = {each["Key"]: each["Value"] for each in old.get("Tags", [])}
            if "muster:managed-by" in tags or "aws:autoscaling:groupName" in tags:
                refuse("Terraform or an Auto Scaling group would launch a second replacement")
            if old.get("InstanceLifecycle"):
                refuse("only on-demand instances can be replaced")
            protection = ec2.describe_instance_attribute(
                InstanceId=old["InstanceId"], Attribute="disableApiTermination"
            )
            if protection["DisableApiTermination"]["Value"]:
                refuse("the old node has termination protection")
            for each in old["NetworkInterfaces"]:
                if each.get("Association", {}).get("IpOwnerId", "amazon") != "amazon":
                    refuse("the old node has an Elastic IP of its own")

        def devices(ec2, old, template, image):
            imaged, wanted = (
                {each["DeviceName"]: each.get("Ebs", {}) for each in source.get("BlockDeviceMappings", [])}
                for source in (image, template)
            )
            for mapping in old["BlockDeviceMappings"]:
                [volume] = ec2.describe_volumes(VolumeIds=[mapping["Ebs"]["VolumeId"]])["Volumes"]
                if volume.get("MultiAttachEnabled"):
                    continue  # musterd attaches shared disks
                name = mapping["DeviceName"]
                if name == old["RootDeviceName"]:
                    name = image["RootDeviceName"]
                elif name not in imaged and name not in wanted:
                    refuse(f"neither the image nor the template has the volume {name}")
                ebs = dict(wanted.get(name, {}))
                sizes = (each.get(name, {}).get("VolumeSize", 0) for each in (imaged, wanted))
                ebs["VolumeSize"] = max(volume["Size"], *sizes)
                ebs["Encrypted"] = True
                ebs |= {"KmsKeyId": volume["KmsKeyId"]} if volume.get("KmsKeyId") else {}
                yield {"DeviceName": name, "Ebs": ebs}

        def network(old, template):
            subnets = {index(each): each["SubnetId"] for each in old["NetworkInterfaces"]}
            wanted = template.get("NetworkInterfaces", [])
            if not subnets.keys() <= {0, *(each.get("DeviceIndex", 0) for each in wanted)}:
                refuse("the template has fewer network interfaces than the old node")
            if not wanted:
                return {"SubnetId": old["SubnetId"]}
            return {"NetworkInterfaces": [
                {**each, "SubnetId": subnets.get(each.get("DeviceIndex", 0), old["SubnetId"])}
                for each in wanted
            ]}

        def check_off(ec2, interface, **more):
            ec2.modify_network_interface_attribute(
                NetworkInterfaceId=interface["NetworkInterfaceId"], SourceDestCheck={"Value": False}, **more
            )

        def launch(given, _context):
            ec2 = boto3.client("ec2")
            [old] = ec2.describe_instances(InstanceIds=[given["Old"]])["Reservations"][0]["Instances"]
            [image] = ec2.describe_images(ImageIds=[given["Image"]])["Images"]
            [version] = ec2.describe_launch_template_versions(
                LaunchTemplateId=given["Template"], Versions=["$Latest"]
            )["LaunchTemplateVersions"]
            template = version["LaunchTemplateData"]
            check(ec2, old)
            unchecked = {index(each): each for each in old["NetworkInterfaces"] if not each["SourceDestCheck"]}
            for each in unchecked.values():
                try:
                    check_off(ec2, each, DryRun=True)
                except ClientError as error:
                    if error.response["Error"]["Code"] != "DryRunOperation":
                        raise
            kept = ("Tenancy", "Affinity", "HostId", "GroupName")
            [new] = ec2.run_instances(
                LaunchTemplate={"LaunchTemplateId": given["Template"], "Version": str(version["VersionNumber"])},
                ImageId=given["Image"],
                MinCount=1,
                MaxCount=1,
                ClientToken=given["Token"],  # a retried step launches no second instance
                Placement={key: old["Placement"][key] for key in kept if old["Placement"].get(key)},
                MaintenanceOptions={"AutoRecovery": "disabled"},
                BlockDeviceMappings=list(devices(ec2, old, template, image)),
                **network(old, template),
            )["Instances"]
            ec2.get_waiter("instance_running").wait(InstanceIds=[new["InstanceId"]], WaiterConfig={"Delay": 1, "MaxAttempts": 500})
            for each in new["NetworkInterfaces"]:
                if index(each) in unchecked:
                    check_off(ec2, each)
            return {"InstanceId": new["InstanceId"]}
    outputs:
      - Name: InstanceId
        Selector: $.Payload.InstanceId
        Type: String
  - name: reachable
    action: aws:waitForAwsResourceProperty
    timeoutSeconds: 900
    onFailure: Abort
    inputs:
      Service: ssm
      Api: DescribeInstanceInformation
      Filters:
        - Key: InstanceIds
          Values: ["{{ launch.InstanceId }}"]
      PropertySelector: $.InstanceInformationList[0].PingStatus
      DesiredValues: [Online]
  - name: joined
    action: aws:runCommand
    onFailure: Abort
    inputs:
      DocumentName: AWS-RunShellScript
      InstanceIds: ["{{ launch.InstanceId }}"]
      Parameters:
        commands: ["muster wait --for healthy --timeout 900 --quiet"]
  - name: left
    action: aws:runCommand
    onFailure: Abort
    inputs:
      DocumentName: AWS-RunShellScript
      InstanceIds: ["{{ launch.InstanceId }}"]
      Parameters:
        commands: ["muster leave {{ InstanceId }} --wait --timeout 900"]
  - name: terminate
    action: aws:executeAwsApi
    onFailure: Abort
    inputs:
      Service: ec2
      Api: TerminateInstances
      InstanceIds: ["{{ InstanceId }}"]
outputs:
  - launch.InstanceId
