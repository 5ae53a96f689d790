# A three-node cluster in one subnet or across three zones. See docs/aws.md.
AWSTemplateFormatVersion: "2010-09-09"
Description: Three instances of one image that found a fenced Pacemaker cluster with muster

Metadata:
  AWS::CloudFormation::Interface:
    ParameterGroups:
      - Label: {default: Cluster}
        Parameters: [ClusterName, ImageId, InstanceType, RootDevice, RootVolumeGiB, VolumeKey, Placement, UserData]
      - Label: {default: Network}
        Parameters: [VpcId, SubnetId, SecondSubnetId, ThirdSubnetId, FloatingAddress, ElasticIp, VpcEndpoints, HostedZone, DnsName]
      - Label: {default: Address across zones}
        Parameters: [OverlayAddress, RouteTableId, SecondRouteTableId, ThirdRouteTableId, LoadBalancer]
      - Label: {default: Access}
        Parameters: [ServicePort, ServiceCidr, SshCidr, KeyName, Workload, Bucket, Secret, SecretKey]
      - Label: {default: Monitoring}
        Parameters: [Monitoring, AlarmEmail, SystemsManager]

Parameters:
  ClusterName:
    Type: String
    Default: web
    AllowedPattern: "[A-Za-z0-9_-]{1,32}"
    Description: The cluster's name, and the value of the tag muster:cluster
  ImageId:
    Type: AWS::EC2::Image::Id
    Description: An image with muster in it, made by muster image or with Packer
  InstanceType:
    Type: String
    Default: t3.small
    Description: A Nitro type; all three nodes have the same
  RootDevice:
    Type: String
    Default: /dev/sda1
    AllowedValues: [/dev/sda1, /dev/xvda]
    Description: Name of the image's root device; muster image and Red Hat say /dev/sda1
  RootVolumeGiB:
    Type: Number
    Default: 16
    MinValue: 8
    MaxValue: 16384
    Description: Size of each root volume, at least that of the image
  VolumeKey:
    Type: String
    Default: ""
    AllowedPattern: "(arn:aws[a-z-]*:kms:[a-z0-9-]+:[0-9]{12}:key/[a-z0-9-]+)?"
    Description: ARN of a customer-managed KMS key for the volumes; the account's default when empty
  Placement:
    Type: String
    Default: spread
    AllowedValues: [spread, cluster]
    Description: spread puts each node on hardware of its own; cluster puts them close together
  VpcId:
    Type: AWS::EC2::VPC::Id
    Description: The VPC of the subnets
  SubnetId:
    Type: AWS::EC2::Subnet::Id
    Description: The subnet of the first node, and of the others unless they have one of their own
  SecondSubnetId:
    Type: String
    Default: ""
    AllowedPattern: "(subnet-[0-9a-f]+)?"
    Description: Subnet of the second node, for another zone; use OverlayAddress then
  ThirdSubnetId:
    Type: String
    Default: ""
    AllowedPattern: "(subnet-[0-9a-f]+)?"
    Description: Subnet of the third node
  FloatingAddress:
    Type: String
    Default: ""
    AllowedPattern: "([0-9]{1,3}(\\.[0-9]{1,3}){3})?"
    Description: A free private address of the subnet that the cluster moves from node to node
  OverlayAddress:
    Type: String
    Default: ""
    AllowedPattern: "([0-9]{1,3}(\\.[0-9]{1,3}){3})?"
    Description: A private address outside the VPC that the cluster moves between zones by its routes
  RouteTableId:
    Type: String
    Default: ""
    AllowedPattern: "(rtb-[0-9a-f]+)?"
    Description: Route table of the nodes and clients, for the route to OverlayAddress
  SecondRouteTableId:
    Type: String
    Default: ""
    AllowedPattern: "(rtb-[0-9a-f]+)?"
    Description: Another route table, if the subnets have their own
  ThirdRouteTableId:
    Type: String
    Default: ""
    AllowedPattern: "(rtb-[0-9a-f]+)?"
    Description: A third route table
  LoadBalancer:
    Type: String
    Default: "no"
    AllowedValues: ["no", internal, internet-facing]
    Description: A Network Load Balancer in the nodes' subnets that forwards ServicePort to OverlayAddress
  ElasticIp:
    Type: String
    Default: "no"
    AllowedValues: ["yes", "no"]
    Description: Allocate an Elastic IP that follows the floating address
  VpcEndpoints:
    Type: String
    Default: "yes"
    AllowedValues: ["yes", "no"]
    Description: With ElasticIp, create the VPC endpoints that a fenced node needs to reach AWS; no if the VPC has them
  HostedZone:
    Type: String
    Default: ""
    AllowedPattern: "[A-Z0-9]*"
    Description: Id of the Route 53 hosted zone of DnsName
  DnsName:
    Type: String
    Default: ""
    AllowedPattern: "([a-z0-9_.-]+[a-z0-9])?"
    Description: A name that the nodes may move; write its address into the muster mapping of UserData
  UserData:
    Type: String
    Default: ""
    Description: User data of the nodes in base64, such as a cloud-config with muster's mapping
  ServicePort:
    Type: Number
    Default: 80
    MinValue: 1
    MaxValue: 65535
    Description: TCP port of what the cluster serves
  ServiceCidr:
    Type: String
    Default: ""
    Description: Who may reach the service's port, such as 10.0.0.0/16; nobody when empty
  SshCidr:
    Type: String
    Default: ""
    Description: Who may reach sshd; nobody when empty
  KeyName:
    Type: String
    Default: ""
    Description: Name of a key pair for the image's default user; none when empty
  Workload:
    Type: String
    Default: none
    AllowedValues: [none, drbd, gfs2, postgresql, sap-ascs-ers, sap-hana, sql-server]
    Description: Opens the ports that this example workload needs between the nodes; postgresql also allows its secret
  Bucket:
    Type: String
    Default: ""
    AllowedPattern: "([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])?"
    Description: An existing bucket for backups (default prefix) and for a database's archive (prefix archive/ClusterName)
  Secret:
    Type: String
    Default: ""
    AllowedPattern: "(arn:aws[a-z-]*:secretsmanager:[a-z0-9-]+:[0-9]{12}:secret:[A-Za-z0-9/_+=.@-]+)?"
    Description: ARN of an existing secret with the token; also write it into secret.name of UserData
  SecretKey:
    Type: String
    Default: ""
    AllowedPattern: "(arn:aws[a-z-]*:kms:[a-z0-9-]+:[0-9]{12}:key/[a-z0-9-]+)?"
    Description: ARN of the customer managed KMS key of the token's secret; another account's secret has one
  Monitoring:
    Type: String
    Default: "yes"
    AllowedValues: ["yes", "no"]
    Description: Health metrics and alarms in CloudWatch; with UserData, set monitoring.cloudwatch there
  AlarmEmail:
    Type: String
    Default: ""
    AllowedPattern: "([^@ ]+@[^@ ]+|none)?"
    Description: An address to subscribe to the alarms' topic; with none, muster doctor does not ask for one
  SystemsManager:
    Type: String
    Default: "yes"
    AllowedValues: ["yes", "no"]
    Description: Register the nodes with Systems Manager, and create the document for muster status --cluster

# Two TCP ranges for each workload; 0 is none.
Mappings:
  Ports:
    none: {From: 0, To: 0, SecondFrom: 0, SecondTo: 0}
    drbd: {From: 7788, To: 7799, SecondFrom: 0, SecondTo: 0}
    gfs2: {From: 21064, To: 21064, SecondFrom: 0, SecondTo: 0}
    postgresql: {From: 5432, To: 5432, SecondFrom: 0, SecondTo: 0}
    sap-ascs-ers: {From: 3200, To: 3910, SecondFrom: 50013, SecondTo: 51016}
    sap-hana: {From: 40000, To: 40099, SecondFrom: 0, SecondTo: 0}
    sql-server: {From: 5022, To: 5022, SecondFrom: 0, SecondTo: 0}

Rules:
  UserDataNamesTheAddress:
    RuleCondition: !Not [!Equals [!Ref UserData, ""]]
    Assertions:
      - Assert: !Equals [!Ref FloatingAddress, ""]
        AssertDescription: With UserData, write the floating address into its muster mapping
  ElasticIpFollowsAnAddress:
    RuleCondition: !Equals [!Ref ElasticIp, "yes"]
    Assertions:
      - Assert: !Not [!Equals [!Ref FloatingAddress, ""]]
        AssertDescription: An Elastic IP needs a FloatingAddress to follow
  FloatingAddressStaysInOneSubnet:
    RuleCondition: !Not [!Equals [!Ref FloatingAddress, ""]]
    Assertions:
      - Assert: !And
          - !Or [!Equals [!Ref SecondSubnetId, ""], !Equals [!Ref SecondSubnetId, !Ref SubnetId]]
          - !Or [!Equals [!Ref ThirdSubnetId, ""], !Equals [!Ref ThirdSubnetId, !Ref SubnetId]]
        AssertDescription: A FloatingAddress cannot move between subnets; use OverlayAddress
  OverlayAddressHasRoutes:
    RuleCondition: !Not [!Equals [!Ref OverlayAddress, ""]]
    Assertions:
      - Assert: !Not [!Equals [!Ref RouteTableId, ""]]
        AssertDescription: An OverlayAddress needs RouteTableId
      - Assert: !Equals [!Ref FloatingAddress, ""]
        AssertDescription: Set either FloatingAddress or OverlayAddress
  LoadBalancerHasATarget:
    RuleCondition: !Not [!Equals [!Ref LoadBalancer, "no"]]
    Assertions:
      - Assert: !And
          - !Not [!Equals [!Ref OverlayAddress, ""]]
          - !Not [!Equals [!Ref ServiceCidr, ""]]
        AssertDescription: A LoadBalancer needs OverlayAddress and ServiceCidr
  EmailNeedsTheAlarm:
    RuleCondition: !Not [!Contains [["", none], !Ref AlarmEmail]]
    Assertions:
      - Assert: !Equals [!Ref Monitoring, "yes"]
        AssertDescription: AlarmEmail needs Monitoring
  UserDataNamesTheSecret:
    RuleCondition: !Not [!Equals [!Ref Secret, ""]]
    Assertions:
      - Assert: !Not [!Equals [!Ref UserData, ""]]
        AssertDescription: A Secret needs UserData that names it in secret.name
  NameIsInAZone:
    RuleCondition: !Not [!Equals [!Ref DnsName, ""]]
    Assertions:
      - Assert: !Not [!Equals [!Ref HostedZone, ""]]
        AssertDescription: A DnsName needs the HostedZone that it is in
  CloseNodesAreNotBurstable:
    RuleCondition: !Equals [!Ref Placement, cluster]
    Assertions:
      - Assert: !Not
          - Fn::Contains:
              - [
                  t1.micro, t2.nano, t2.micro, t2.small, t2.medium, t2.large, t2.xlarge,
                  t2.2xlarge, t3.nano, t3.micro, t3.small, t3.medium, t3.large, t3.xlarge,
                  t3.2xlarge, t3a.nano, t3a.micro, t3a.small, t3a.medium, t3a.large, t3a.xlarge,
                  t3a.2xlarge, t4g.nano, t4g.micro, t4g.small, t4g.medium, t4g.large, t4g.xlarge,
                  t4g.2xlarge, t8i.nano, t8i.micro, t8i.small, t8i.medium, t9g.nano, t9g.micro,
                  t9g.small, t9g.medium
                ]
              - !Ref InstanceType
        AssertDescription: Placement cluster takes no T types; choose another InstanceType, such as m7i.large
  CloseNodesAreInOneZone:
    RuleCondition: !Equals [!Ref Placement, cluster]
    Assertions:
      - Assert: !And
          - !Equals [!Ref SecondSubnetId, ""]
          - !Equals [!Ref ThirdSubnetId, ""]
        AssertDescription: Placement cluster is within one zone; leave the second and third subnet out

Conditions:
  HasSecondSubnet: !Not [!Equals [!Ref SecondSubnetId, ""]]
  HasThirdSubnet: !Not [!Equals [!Ref ThirdSubnetId, ""]]
  HasAddress: !Not [!Equals [!Ref FloatingAddress, ""]]
  HasElasticIp: !Equals [!Ref ElasticIp, "yes"]
  HasService: !Not [!Equals [!Ref ServiceCidr, ""]]
  HasSsh: !Not [!Equals [!Ref SshCidr, ""]]
  HasName: !Not [!Equals [!Ref DnsName, ""]]
  HasVolumeKey: !Not [!Equals [!Ref VolumeKey, ""]]
  HasSecret: !Not [!Equals [!Ref Secret, ""]]
  HasSecretKey: !Not [!Equals [!Ref SecretKey, ""]]
  HasUserData: !Not [!Equals [!Ref UserData, ""]]
  HasKey: !Not [!Equals [!Ref KeyName, ""]]
  HasOverlay: !Not [!Equals [!Ref OverlayAddress, ""]]
  HasSecondTable: !And [!Not [!Equals [!Ref OverlayAddress, ""]], !Not [!Equals [!Ref SecondRouteTableId, ""]]]
  HasThirdTable: !And [!Not [!Equals [!Ref OverlayAddress, ""]], !Not [!Equals [!Ref ThirdRouteTableId, ""]]]
  HasLoadBalancer: !And [!Condition HasOverlay, !Condition HasService, !Not [!Equals [!Ref LoadBalancer, "no"]]]
  IsInternal: !Equals [!Ref LoadBalancer, internal]
  HasWorkload: !Not [!Equals [!Ref Workload, none]]
  HasPostgresql: !Equals [!Ref Workload, postgresql]
  HasBucket: !Not [!Equals [!Ref Bucket, ""]]
  HasSecondRange: !Equals [!Ref Workload, sap-ascs-ers]
  HasMonitoring: !Equals [!Ref Monitoring, "yes"]
  DeclinesEmail: !Equals [!Ref AlarmEmail, none]
  HasEmail: !And [!Condition HasMonitoring, !Not [!Equals [!Ref AlarmEmail, ""]], !Not [!Condition DeclinesEmail]]
  HasSystemsManager: !Equals [!Ref SystemsManager, "yes"]
  HasEndpoints: !And [{Condition: HasElasticIp}, !Equals [!Ref VpcEndpoints, "yes"]]
  HasMonitoringEndpoint: !And [{Condition: HasEndpoints}, {Condition: HasMonitoring}]
  HasSystemsManagerEndpoints: !And [{Condition: HasEndpoints}, {Condition: HasSystemsManager}]

Resources:
  NodeRole:
    Type: AWS::IAM::Role
    Properties:
      Description: !Sub What a node of cluster ${ClusterName} may do
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: {Service: !Sub "ec2.${AWS::URLSuffix}"}
            Action: sts:AssumeRole
      Policies:
        - PolicyName: muster-node
          PolicyDocument:
            # node-policy.json begins (make stack)
            Version: "2012-10-17"
            Statement:
              - Sid: "Discover"
                Effect: "Allow"
                Action:
                  - "ec2:DescribeInstances"
                  - "ec2:DescribeNetworkInterfaces"
                  - "ec2:DescribeAddresses"
                  - "ec2:DescribeRouteTables"
                  - "ec2:DescribeSecurityGroups"
                  - "ec2:DescribeVolumes"
                  - "ec2:DescribeVolumesModifications"
                  - "ec2:DescribeSnapshots"
                  - "ec2:DescribeInstanceTypes"
                  - "ec2:DescribeInstanceStatus"
                  - "ec2:DescribeSpotInstanceRequests"
                  - "ec2:DescribeAccountAttributes"
                Resource: "*"
                Condition:
                  StringEquals:
                    "aws:RequestedRegion": !Sub "${AWS::Region}"
              - Sid: "InspectPeers"
                Effect: "Allow"
                Action: "ec2:DescribeInstanceAttribute"
                Resource: !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:instance/*"
                Condition:
                  StringEquals:
                    "aws:ResourceTag/muster:cluster": !Sub "${ClusterName}"
              - Sid: "FencePeers"
                Effect: "Allow"
                Action:
                  - "ec2:StopInstances"
                  - "ec2:StartInstances"
                Resource: !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:instance/*"
                Condition:
                  StringEquals:
                    "aws:ResourceTag/muster:cluster": !Sub "${ClusterName}"
              - Sid: "StartLicensedPeers"
                Effect: "Allow"
                Action: "ec2:StartInstances"
                Resource:
                  - !Sub "arn:${AWS::Partition}:license-manager:${AWS::Region}:*:license-configuration:*"
                  - !Sub "arn:${AWS::Partition}:resource-groups:${AWS::Region}:*:group/*"
              - Sid: "MoveFloatingAddress"
                Effect: "Allow"
                Action:
                  - "ec2:AssignPrivateIpAddresses"
                  - "ec2:UnassignPrivateIpAddresses"
                Resource: !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:network-interface/*"
                Condition:
                  StringEquals:
                    "aws:ResourceTag/muster:cluster": !Sub "${ClusterName}"
              - Sid: "MoveElasticAddress"
                Effect: "Allow"
                Action:
                  - "ec2:AssociateAddress"
                  - "ec2:DisassociateAddress"
                Resource:
                  - !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:elastic-ip/*"
                  - !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:instance/*"
                  - !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:network-interface/*"
                Condition:
                  StringEquals:
                    "aws:ResourceTag/muster:cluster": !Sub "${ClusterName}"
              - Sid: "MoveOverlayAddress"
                Effect: "Allow"
                Action: "ec2:ReplaceRoute"
                Resource: !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:route-table/*"
                Condition:
                  StringEquals:
                    "aws:ResourceTag/muster:cluster": !Sub "${ClusterName}"
              - Sid: "AttachSharedDisk"
                Effect: "Allow"
                Action: "ec2:AttachVolume"
                Resource:
                  - !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:volume/*"
                  - !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:instance/*"
                Condition:
                  StringEquals:
                    "aws:ResourceTag/muster:cluster": !Sub "${ClusterName}"
              - Sid: "AllocateForThisClusterOnly"
                Effect: "Allow"
                Action: "ec2:AllocateAddress"
                Resource: !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:elastic-ip/*"
                Condition:
                  StringEquals:
                    "aws:RequestTag/muster:cluster": !Sub "${ClusterName}"
              - Sid: "CreateBoundedDisksForThisClusterOnly"
                Effect: "Allow"
                Action: "ec2:CreateVolume"
                Resource: !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:volume/*"
                Condition:
                  StringEquals:
                    "aws:RequestTag/muster:cluster": !Sub "${ClusterName}"
                    "ec2:VolumeType":
                      - "io1"
                      - "io2"
                      - "io2a"
                  NumericLessThanEquals:
                    "ec2:VolumeSize": "1024"
                    "ec2:VolumeIops": "10000"
              - Sid: "GrowSharedDisk"
                Effect: "Allow"
                Action: "ec2:ModifyVolume"
                Resource: !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:volume/*"
                Condition:
                  StringEquals:
                    "aws:ResourceTag/muster:cluster": !Sub "${ClusterName}"
                  StringLike:
                    "aws:ResourceTag/muster:disk": "*"
              - Sid: "TagOnlyWhatIsBeingMade"
                Effect: "Allow"
                Action: "ec2:CreateTags"
                Resource:
                  - !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:elastic-ip/*"
                  - !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:volume/*"
                Condition:
                  StringEquals:
                    "ec2:CreateAction":
                      - "AllocateAddress"
                      - "CreateVolume"
              - Sid: "WatchEfsBackups"
                Effect: "Allow"
                Action: "backup:ListBackupJobs"
                Resource: "*"
                Condition:
                  StringEquals:
                    "aws:RequestedRegion": !Sub "${AWS::Region}"
              - Sid: "ClusterToken"
                Effect: "Allow"
                Action:
                  - "secretsmanager:GetSecretValue"
                  - "secretsmanager:CreateSecret"
                  - "secretsmanager:TagResource"
                Resource: !Sub "arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:musterd/${ClusterName}-??????"
              - Sid: "OnlyImdsV2Credentials"
                Effect: "Deny"
                Action: "*"
                Resource: "*"
                Condition:
                  NumericLessThan:
                    "ec2:RoleDelivery": "2.0"
            # node-policy.json ends

  # Without it EC2 stops a fenced instance again as soon as a peer has started it.
  VolumeKeyPolicy:
    Type: AWS::IAM::Policy
    Condition: HasVolumeKey
    Properties:
      PolicyName: muster-volume-key
      Roles: [!Ref NodeRole]
      PolicyDocument:
        # volume-key-policy.json begins (make stack)
        Version: "2012-10-17"
        Statement:
          - Sid: "UseVolumeKeyThroughEc2"
            Effect: "Allow"
            Action:
              - "kms:Decrypt"
              - "kms:DescribeKey"
              - "kms:GenerateDataKeyWithoutPlaintext"
              - "kms:ReEncrypt*"
            Resource: !Sub "${VolumeKey}"
            Condition:
              StringLike:
                "kms:ViaService": !Sub "ec2.${AWS::Region}.*"
          - Sid: "LetEc2UseVolumeKey"
            Effect: "Allow"
            Action: "kms:CreateGrant"
            Resource: !Sub "${VolumeKey}"
            Condition:
              StringLike:
                "kms:ViaService": !Sub "ec2.${AWS::Region}.*"
              Bool:
                "kms:GrantIsForAWSResource": "true"
        # volume-key-policy.json ends

  SecretPolicy:
    Type: AWS::IAM::Policy
    Condition: HasSecret
    Properties:
      PolicyName: muster-secret
      Roles: [!Ref NodeRole]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Sid: ClusterToken
            Effect: Allow
            Action: secretsmanager:GetSecretValue
            Resource: [!Ref Secret, !Sub "${Secret}-??????"]

  SecretKeyPolicy:
    Type: AWS::IAM::Policy
    Condition: HasSecretKey
    Properties:
      PolicyName: muster-secret-key
      Roles: [!Ref NodeRole]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Sid: DecryptClusterToken
            Effect: Allow
            Action: kms:Decrypt
            Resource: !Ref SecretKey
            Condition: {StringLike: {"kms:ViaService": !Sub "secretsmanager.${AWS::Region}.*"}}

  NamePolicy:
    Type: AWS::IAM::Policy
    Condition: HasName
    Properties:
      PolicyName: muster-dns
      Roles: [!Ref NodeRole]
      PolicyDocument:
        # dns-policy.json begins (make stack)
        Version: "2012-10-17"
        Statement:
          - Sid: "ReadNames"
            Effect: "Allow"
            Action: "route53:ListResourceRecordSets"
            Resource: !Sub "arn:${AWS::Partition}:route53:::hostedzone/${HostedZone}"
          - Sid: "MoveThisNameOnly"
            Effect: "Allow"
            Action: "route53:ChangeResourceRecordSets"
            Resource: !Sub "arn:${AWS::Partition}:route53:::hostedzone/${HostedZone}"
            Condition:
              "ForAllValues:StringEquals":
                "route53:ChangeResourceRecordSetsNormalizedRecordNames":
                  - !Sub "${DnsName}"
                "route53:ChangeResourceRecordSetsRecordTypes":
                  - "A"
                "route53:ChangeResourceRecordSetsActions":
                  - "CREATE"
                  - "UPSERT"
          - Sid: "WaitForChanges"
            Effect: "Allow"
            Action: "route53:GetChange"
            Resource: !Sub "arn:${AWS::Partition}:route53:::change/*"
        # dns-policy.json ends

  PostgresqlPolicy:
    Type: AWS::IAM::Policy
    Condition: HasPostgresql
    Properties:
      PolicyName: muster-postgresql
      Roles: [!Ref NodeRole]
      PolicyDocument:
        # postgresql-policy.json begins (make stack)
        Version: "2012-10-17"
        Statement:
          - Sid: "DatabaseLogin"
            Effect: "Allow"
            Action:
              - "secretsmanager:GetSecretValue"
              - "secretsmanager:CreateSecret"
              - "secretsmanager:PutSecretValue"
              - "secretsmanager:TagResource"
            Resource: !Sub "arn:${AWS::Partition}:secretsmanager:${AWS::Region}:${AWS::AccountId}:secret:muster/${ClusterName}/*-??????"
        # postgresql-policy.json ends

  BucketPolicy:
    Type: AWS::IAM::Policy
    Condition: HasBucket
    Properties:
      PolicyName: muster-bucket
      Roles: [!Ref NodeRole]
      PolicyDocument:
        # bucket-policy.json begins (make stack)
        Version: "2012-10-17"
        Statement:
          - Sid: "UseArchive"
            Effect: "Allow"
            Action:
              - "s3:GetObject"
              - "s3:PutObject"
              - "s3:DeleteObject"
            Resource: !Sub "arn:${AWS::Partition}:s3:::${Bucket}/archive/${ClusterName}/*"
          - Sid: "ListArchive"
            Effect: "Allow"
            Action: "s3:ListBucket"
            Resource: !Sub "arn:${AWS::Partition}:s3:::${Bucket}"
            Condition:
              StringLike:
                "s3:prefix": !Sub "archive/${ClusterName}/*"
          - Sid: "UseBackups"
            Effect: "Allow"
            Action:
              - "s3:GetObject"
              - "s3:PutObject"
            Resource: !Sub "arn:${AWS::Partition}:s3:::${Bucket}/muster/${ClusterName}/*"
          - Sid: "ListBackups"
            Effect: "Allow"
            Action: "s3:ListBucket"
            Resource: !Sub "arn:${AWS::Partition}:s3:::${Bucket}"
            Condition:
              StringLike:
                "s3:prefix": !Sub "muster/${ClusterName}/*"
        # bucket-policy.json ends

  # By ARN: the stack cannot tag a route table that it does not own.
  RoutePolicy:
    Type: AWS::IAM::Policy
    Condition: HasOverlay
    Properties:
      PolicyName: muster-routes
      Roles: [!Ref NodeRole]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Sid: MoveOverlayAddress
            Effect: Allow
            Action: ec2:ReplaceRoute
            Resource:
              - !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:route-table/${RouteTableId}"
              - !If
                - HasSecondTable
                - !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:route-table/${SecondRouteTableId}"
                - !Ref AWS::NoValue
              - !If
                - HasThirdTable
                - !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:route-table/${ThirdRouteTableId}"
                - !Ref AWS::NoValue

  MetricsPolicy:
    Type: AWS::IAM::Policy
    Condition: HasMonitoring
    Properties:
      PolicyName: muster-metrics
      Roles: [!Ref NodeRole]
      PolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Sid: PublishHealth
            Effect: Allow
            Action: cloudwatch:PutMetricData
            Resource: "*"
            Condition: {StringEquals: {"cloudwatch:namespace": Muster}}

  AgentPolicy:
    Type: AWS::IAM::Policy
    Condition: HasSystemsManager
    Properties:
      PolicyName: muster-ssm-agent
      Roles: [!Ref NodeRole]
      PolicyDocument:
        # ssm-agent-policy.json begins (make stack)
        Version: "2012-10-17"
        Statement:
          - Sid: "RegisterInstance"
            Effect: "Allow"
            Action:
              - "ssm:ListInstanceAssociations"
              - "ssm:UpdateInstanceInformation"
            Resource: !Sub "arn:${AWS::Partition}:ec2:${AWS::Region}:${AWS::AccountId}:instance/*"
          - Sid: "ReceiveCommands"
            Effect: "Allow"
            Action:
              - "ssmmessages:CreateControlChannel"
              - "ssmmessages:CreateDataChannel"
              - "ssmmessages:OpenControlChannel"
              - "ssmmessages:OpenDataChannel"
              - "ec2messages:AcknowledgeMessage"
              - "ec2messages:DeleteMessage"
              - "ec2messages:FailMessage"
              - "ec2messages:GetEndpoint"
              - "ec2messages:GetMessages"
              - "ec2messages:SendReply"
            Resource: "*"
        # ssm-agent-policy.json ends

  InspectDocument:
    Type: AWS::SSM::Document
    Condition: HasSystemsManager
    Properties:
      Name: !Sub muster-inspect-${ClusterName}
      DocumentType: Command
      DocumentFormat: JSON
      UpdateMethod: NewVersion
      Content:
        # inspect-document.json begins (make stack)
        schemaVersion: "2.2"
        description: !Sub "Read-only: prints the status, history or checks of a muster cluster, compressed and in pages, for `muster status --cluster ${ClusterName}`."
        parameters:
          report:
            type: "String"
            description: "The muster command to run."
            default: "status"
            allowedValues:
              - "status"
              - "history"
              - "doctor"
          since:
            type: "String"
            description: "For history: the start in UTC, such as 2026-12-17T03:00:00Z."
            default: ""
            allowedPattern: "^[0-9TZ:-]{0,20}$"
          answer:
            type: "String"
            description: "For further pages: the name that the first page gave."
            default: ""
            allowedPattern: "^[A-Za-z0-9]{0,8}$"
          offset:
            type: "String"
            description: "For further pages: the characters received so far."
            default: "0"
            allowedPattern: "^(0|[1-9][0-9]{0,7})$"
        mainSteps:
          - action: "aws:runShellScript"
            name: "inspect"
            inputs:
              timeoutSeconds: "120"
              runCommand:
                - "set -u"
                - "umask 077"
                - "report='{{ report }}' since='{{ since }}' answer='{{ answer }}' offset='{{ offset }}' code=0"
                - "spool=/run/muster-inspect"
                - "mkdir -p \"$spool\" || exit"
                - "find \"$spool\" -type f -mmin +10 -delete"
                - "if [ -z \"$answer\" ]; then"
                - "  file=$(mktemp \"$spool/XXXXXXXX\") || exit"
                - "  set -- \"$report\" --json"
                - "  if [ \"$report\" = history ] && [ -n \"$since\" ]; then set -- \"$@\" \"--since=$since\"; fi"
                - "  json=$(muster \"$@\") || code=$?"
                - "  printf %s \"$json\" | gzip -9 | base64 -w0 > \"$file\" || exit"
                - "else"
                - "  file=$spool/$answer"
                - "fi"
                - "length=$(wc -c < \"$file\") || exit"
                - "echo \"muster-inspect 1 $code $(basename \"$file\") $length\""
                - "tail -c \"+$((offset + 1))\" \"$file\" | head -c 23000"
                - "if [ \"$((offset + 23000))\" -ge \"$length\" ]; then rm -f \"$file\"; fi"
        # inspect-document.json ends

  NodeProfile:
    Type: AWS::IAM::InstanceProfile
    Properties:
      Roles: [!Ref NodeRole]

  NodeGroup:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: !Sub Nodes of cluster ${ClusterName}
      VpcId: !Ref VpcId
      Tags:
        - {Key: Name, Value: !Ref ClusterName}

  # Among the nodes only. knet's traffic is encrypted, the others are mutual TLS and TLS.
  Corosync:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      Description: Corosync
      GroupId: !Ref NodeGroup
      SourceSecurityGroupId: !Ref NodeGroup
      IpProtocol: udp
      FromPort: 5405
      ToPort: 5406 # a second link

  Pcsd:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      Description: pcsd, for pcs between the nodes
      GroupId: !Ref NodeGroup
      SourceSecurityGroupId: !Ref NodeGroup
      IpProtocol: tcp
      FromPort: 2224
      ToPort: 2224

  PacemakerRemote:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      Description: Pacemaker Remote, for nodes without a vote
      GroupId: !Ref NodeGroup
      SourceSecurityGroupId: !Ref NodeGroup
      IpProtocol: tcp
      FromPort: 3121
      ToPort: 3121

  Musterd:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      Description: musterd, also at the floating address
      GroupId: !Ref NodeGroup
      SourceSecurityGroupId: !Ref NodeGroup
      IpProtocol: tcp
      FromPort: 7224
      ToPort: 7224

  WorkloadPorts:
    Type: AWS::EC2::SecurityGroupIngress
    Condition: HasWorkload
    Properties:
      Description: The workload, between the nodes
      GroupId: !Ref NodeGroup
      SourceSecurityGroupId: !Ref NodeGroup
      IpProtocol: tcp
      FromPort: !FindInMap [Ports, !Ref Workload, From]
      ToPort: !FindInMap [Ports, !Ref Workload, To]

  SecondWorkloadPorts:
    Type: AWS::EC2::SecurityGroupIngress
    Condition: HasSecondRange
    Properties:
      Description: The workload, between the nodes
      GroupId: !Ref NodeGroup
      SourceSecurityGroupId: !Ref NodeGroup
      IpProtocol: tcp
      FromPort: !FindInMap [Ports, !Ref Workload, SecondFrom]
      ToPort: !FindInMap [Ports, !Ref Workload, SecondTo]

  Service:
    Type: AWS::EC2::SecurityGroupIngress
    Condition: HasService
    Properties:
      Description: What the cluster serves
      GroupId: !Ref NodeGroup
      CidrIp: !Ref ServiceCidr
      IpProtocol: tcp
      FromPort: !Ref ServicePort
      ToPort: !Ref ServicePort

  Ssh:
    Type: AWS::EC2::SecurityGroupIngress
    Condition: HasSsh
    Properties:
      Description: sshd
      GroupId: !Ref NodeGroup
      CidrIp: !Ref SshCidr
      IpProtocol: tcp
      FromPort: 22
      ToPort: 22

  Apart:
    Type: AWS::EC2::PlacementGroup
    Properties:
      Strategy: !Ref Placement

  PublicAddress:
    Type: AWS::EC2::EIP
    Condition: HasElasticIp
    Properties:
      Domain: vpc
      Tags:  # the role may move what carries the tag
        - {Key: "muster:cluster", Value: !Ref ClusterName}
        - {Key: Name, Value: !Ref ClusterName}

  # A node that is stopped while it holds the Elastic IP gets no automatic public address again.
  # Private DNS sends the whole VPC to these endpoints, which have only private addresses.
  EndpointGroup:
    Type: AWS::EC2::SecurityGroup
    Condition: HasEndpoints
    Properties:
      GroupDescription: !Sub VPC endpoints of cluster ${ClusterName}
      VpcId: !Ref VpcId
      SecurityGroupIngress:
        - {IpProtocol: tcp, FromPort: 443, ToPort: 443, CidrIp: 0.0.0.0/0}

  Ec2Endpoint:
    Type: AWS::EC2::VPCEndpoint
    Condition: HasEndpoints
    Properties:
      ServiceName: !Sub "com.amazonaws.${AWS::Region}.ec2"
      VpcId: !Ref VpcId
      VpcEndpointType: Interface
      PrivateDnsEnabled: true
      SecurityGroupIds: [!Ref EndpointGroup]
      SubnetIds: [!Ref SubnetId]

  SecretsEndpoint:
    Type: AWS::EC2::VPCEndpoint
    Condition: HasEndpoints
    Properties:
      ServiceName: !Sub "com.amazonaws.${AWS::Region}.secretsmanager"
      VpcId: !Ref VpcId
      VpcEndpointType: Interface
      PrivateDnsEnabled: true
      SecurityGroupIds: [!Ref EndpointGroup]
      SubnetIds: [!Ref SubnetId]

  MetricsEndpoint:
    Type: AWS::EC2::VPCEndpoint
    Condition: HasMonitoringEndpoint
    Properties:
      ServiceName: !Sub "com.amazonaws.${AWS::Region}.monitoring"
      VpcId: !Ref VpcId
      VpcEndpointType: Interface
      PrivateDnsEnabled: true
      SecurityGroupIds: [!Ref EndpointGroup]
      SubnetIds: [!Ref SubnetId]

  SsmEndpoint:
    Type: AWS::EC2::VPCEndpoint
    Condition: HasSystemsManagerEndpoints
    Properties:
      ServiceName: !Sub "com.amazonaws.${AWS::Region}.ssm"
      VpcId: !Ref VpcId
      VpcEndpointType: Interface
      PrivateDnsEnabled: true
      SecurityGroupIds: [!Ref EndpointGroup]
      SubnetIds: [!Ref SubnetId]

  SsmMessagesEndpoint:
    Type: AWS::EC2::VPCEndpoint
    Condition: HasSystemsManagerEndpoints
    Properties:
      ServiceName: !Sub "com.amazonaws.${AWS::Region}.ssmmessages"
      VpcId: !Ref VpcId
      VpcEndpointType: Interface
      PrivateDnsEnabled: true
      SecurityGroupIds: [!Ref EndpointGroup]
      SubnetIds: [!Ref SubnetId]

  NodeTemplate:
    Type: AWS::EC2::LaunchTemplate
    Properties:
      LaunchTemplateData:
        ImageId: !Ref ImageId
        InstanceType: !Ref InstanceType
        IamInstanceProfile: {Arn: !GetAtt NodeProfile.Arn}
        KeyName: !If [HasKey, !Ref KeyName, !Ref AWS::NoValue]
        SecurityGroupIds: [!Ref NodeGroup]
        Placement: {GroupName: !Ref Apart}
        # Fencing stops an instance; a fenced node must still be there to be started again.
        InstanceInitiatedShutdownBehavior: stop
        # EC2's recovery would restart a node while the cluster fences it.
        MaintenanceOptions: {AutoRecovery: disabled}
        MetadataOptions:
          HttpTokens: required
          HttpPutResponseHopLimit: 1
          InstanceMetadataTags: enabled
        BlockDeviceMappings:
          - DeviceName: !Ref RootDevice
            Ebs:
              Encrypted: true
              KmsKeyId: !If [HasVolumeKey, !Ref VolumeKey, !Ref AWS::NoValue]
              VolumeType: gp3
              VolumeSize: !Ref RootVolumeGiB
              # The template has no data volumes, so a database is on this one.
              DeleteOnTermination: !If [HasPostgresql, false, true]
        TagSpecifications:
          - ResourceType: instance
            Tags:
              - {Key: "muster:cluster", Value: !Ref ClusterName}
              - {Key: "muster:size", Value: "3"}
              - {Key: Name, Value: !Ref ClusterName}
          # Interfaces do not inherit tags, and the role may change only what carries the tag.
          - ResourceType: network-interface
            Tags:
              - {Key: "muster:cluster", Value: !Ref ClusterName}
              - {Key: Name, Value: !Ref ClusterName}
          - ResourceType: volume
            Tags:
              - {Key: "muster:cluster", Value: !Ref ClusterName}
              - {Key: Name, Value: !Ref ClusterName}
        UserData: !If
          - HasUserData
          - !Ref UserData
          - Fn::Base64: !Sub
              - |
                #cloud-config
                write_files:
                  - path: /etc/muster/muster.toml
                    owner: root:musterd
                    permissions: "0640"
                    content: |
                      [cluster]
                      name = "${ClusterName}"
                      size = 3

                      ${MonitoringTable}

                      ${AddressTable}
                      ${ElasticLine}
                runcmd:
                  - [muster, join, --wait, --timeout, "900"]
              # Further lines carry the indentation of `content`.
              - MonitoringTable: !If [HasMonitoring, "[monitoring]\n      cloudwatch = true", ""]
                AddressTable: !If
                  - HasOverlay
                  - !Sub
                    - "[[address]]\n      kind = 'overlay'\n      private_ip = '${OverlayAddress}'\n      route_tables = ['${RouteTableId}'${Second}${Third}]"
                    - Second: !If [HasSecondTable, !Sub ", '${SecondRouteTableId}'", ""]
                      Third: !If [HasThirdTable, !Sub ", '${ThirdRouteTableId}'", ""]
                  - !If [HasAddress, !Sub "[[address]]\n      private_ip = '${FloatingAddress}'", ""]
                ElasticLine: !If [HasElasticIp, !Sub 'elastic_ip = "${PublicAddress}"', ""]

  BalancerGroup:
    Type: AWS::EC2::SecurityGroup
    Condition: HasLoadBalancer
    Properties:
      GroupDescription: !Sub Load balancer of cluster ${ClusterName}
      VpcId: !Ref VpcId
      SecurityGroupIngress:
        - {IpProtocol: tcp, FromPort: !Ref ServicePort, ToPort: !Ref ServicePort, CidrIp: !Ref ServiceCidr}

  FromBalancer:
    Type: AWS::EC2::SecurityGroupIngress
    Condition: HasLoadBalancer
    Properties:
      Description: Load balancer
      GroupId: !Ref NodeGroup
      SourceSecurityGroupId: !Ref BalancerGroup
      IpProtocol: tcp
      FromPort: !Ref ServicePort
      ToPort: !Ref ServicePort

  Balancer:
    Type: AWS::ElasticLoadBalancingV2::LoadBalancer
    Condition: HasLoadBalancer
    Properties:
      Type: network
      Scheme: !If [IsInternal, internal, internet-facing]
      SecurityGroups: [!Ref BalancerGroup]
      Subnets:
        - !Ref SubnetId
        - !If [HasSecondSubnet, !Ref SecondSubnetId, !Ref AWS::NoValue]
        - !If [HasThirdSubnet, !Ref ThirdSubnetId, !Ref AWS::NoValue]
      # The one target may be in any zone.
      LoadBalancerAttributes: [{Key: load_balancing.cross_zone.enabled, Value: "true"}]

  BalancerTarget:
    Type: AWS::ElasticLoadBalancingV2::TargetGroup
    Condition: HasLoadBalancer
    Properties:
      VpcId: !Ref VpcId
      TargetType: ip
      Protocol: TCP
      Port: !Ref ServicePort
      HealthCheckIntervalSeconds: 5
      HealthCheckTimeoutSeconds: 4
      HealthyThresholdCount: 2
      UnhealthyThresholdCount: 2
      Targets: [{Id: !Ref OverlayAddress, AvailabilityZone: all}]

  BalancerListener:
    Type: AWS::ElasticLoadBalancingV2::Listener
    Condition: HasLoadBalancer
    Properties:
      LoadBalancerArn: !Ref Balancer
      Protocol: TCP
      Port: !Ref ServicePort
      DefaultActions: [{Type: forward, TargetGroupArn: !Ref BalancerTarget}]

  AlarmTopic:
    Type: AWS::SNS::Topic
    Condition: HasMonitoring
    Properties:
      Tags:  # for muster doctor
        - {Key: "muster:cluster", Value: !Ref ClusterName}
        - !If [DeclinesEmail, {Key: "muster:alarm-emails", Value: none}, !Ref AWS::NoValue]

  AlarmSubscription:
    Type: AWS::SNS::Subscription
    Condition: HasEmail
    Properties:
      TopicArn: !Ref AlarmTopic
      Protocol: email
      Endpoint: !Ref AlarmEmail

  Unhealthy:
    Type: AWS::CloudWatch::Alarm
    Condition: HasMonitoring
    DependsOn: [FirstNode, SecondNode, ThirdNode]
    Properties:
      AlarmDescription: !Sub "A node reports a problem, or no node reports. If all nodes are stopped, start them: nothing else does. Run: muster status --cluster ${ClusterName}"
      Namespace: Muster
      MetricName: Healthy
      Dimensions: [{Name: Cluster, Value: !Ref ClusterName}]
      Statistic: Minimum
      Period: 60
      ComparisonOperator: LessThanThreshold
      Threshold: 1
      EvaluationPeriods: 3
      DatapointsToAlarm: 3
      TreatMissingData: breaching
      AlarmActions: [!Ref AlarmTopic]
      OKActions: [!Ref AlarmTopic]

  BackupsFailing:
    Type: AWS::CloudWatch::Alarm
    Condition: HasMonitoring
    Properties:
      AlarmDescription: !Sub "A backup has failed, is overdue or cannot be checked. Run: muster status --cluster ${ClusterName}"
      Namespace: Muster
      MetricName: BackupProblems
      Dimensions: [{Name: Cluster, Value: !Ref ClusterName}]
      Statistic: Maximum
      Period: 60
      ComparisonOperator: GreaterThanThreshold
      Threshold: 0
      EvaluationPeriods: 15
      DatapointsToAlarm: 10
      TreatMissingData: ignore
      AlarmActions: [!Ref AlarmTopic]
      OKActions: [!Ref AlarmTopic]

  DiskFilling:
    Type: AWS::CloudWatch::Alarm
    Condition: HasMonitoring
    Properties:
      AlarmDescription: !Sub "A file system of a node is filling up. Run: muster status --cluster ${ClusterName}"
      Namespace: Muster
      MetricName: SpaceProblems
      Dimensions: [{Name: Cluster, Value: !Ref ClusterName}]
      Statistic: Maximum
      Period: 60
      ComparisonOperator: GreaterThanThreshold
      Threshold: 0
      EvaluationPeriods: 15
      DatapointsToAlarm: 10
      TreatMissingData: ignore
      AlarmActions: [!Ref AlarmTopic]
      OKActions: [!Ref AlarmTopic]

  # Version 1 for good: a later version of the template must not make CloudFormation replace all
  # three members at once. docs/aws.md says how to replace nodes.
  FirstNode:
    Type: AWS::EC2::Instance
    DependsOn: [Corosync, Pcsd, Musterd]
    Properties:
      LaunchTemplate: {LaunchTemplateId: !Ref NodeTemplate, Version: "1"}
      SourceDestCheck: !If [HasOverlay, false, !Ref AWS::NoValue]
      SubnetId: !Ref SubnetId

  SecondNode:
    Type: AWS::EC2::Instance
    DependsOn: [Corosync, Pcsd, Musterd]
    Properties:
      LaunchTemplate: {LaunchTemplateId: !Ref NodeTemplate, Version: "1"}
      SourceDestCheck: !If [HasOverlay, false, !Ref AWS::NoValue]
      SubnetId: !If [HasSecondSubnet, !Ref SecondSubnetId, !Ref SubnetId]

  ThirdNode:
    Type: AWS::EC2::Instance
    DependsOn: [Corosync, Pcsd, Musterd]
    Properties:
      LaunchTemplate: {LaunchTemplateId: !Ref NodeTemplate, Version: "1"}
      SourceDestCheck: !If [HasOverlay, false, !Ref AWS::NoValue]
      SubnetId: !If [HasThirdSubnet, !Ref ThirdSubnetId, !Ref SubnetId]

  # The first target only. The cluster moves the routes, and a stack update leaves them alone.
  FirstRoute:
    Type: AWS::EC2::Route
    Condition: HasOverlay
    DependsOn: RoutePolicy
    Properties:
      RouteTableId: !Ref RouteTableId
      DestinationCidrBlock: !Sub ${OverlayAddress}/32
      InstanceId: !Ref FirstNode

  SecondRoute:
    Type: AWS::EC2::Route
    Condition: HasSecondTable
    DependsOn: RoutePolicy
    Properties:
      RouteTableId: !Ref SecondRouteTableId
      DestinationCidrBlock: !Sub ${OverlayAddress}/32
      InstanceId: !Ref FirstNode

  ThirdRoute:
    Type: AWS::EC2::Route
    Condition: HasThirdTable
    DependsOn: RoutePolicy
    Properties:
      RouteTableId: !Ref ThirdRouteTableId
      DestinationCidrBlock: !Sub ${OverlayAddress}/32
      InstanceId: !Ref FirstNode

Outputs:
  Nodes:
    Description: The founders
    Value: !Sub "${FirstNode} ${SecondNode} ${ThirdNode}"
  SecurityGroup:
    Description: What later nodes of the cluster are launched with
    Value: !Ref NodeGroup
  Template:
    Description: What later nodes of the cluster are launched from
    Value: !Ref NodeTemplate
  Address:
    Condition: HasElasticIp
    Description: Where the cluster is reached
    Value: !Ref PublicAddress
  LoadBalancerName:
    Condition: HasLoadBalancer
    Description: DNS name of the load balancer
    Value: !GetAtt Balancer.DNSName
  AlarmTopic:
    Condition: HasMonitoring
    Description: The SNS topic that the alarm notifies
    Value: !Ref AlarmTopic
