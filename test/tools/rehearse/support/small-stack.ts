/**
 * A test stack with one VPC and two kinds of instances: stateless services, and a "keeper" with a persistent volume and
 * address.
 */

import type { AssembledStack, Properties, Resource } from '../../../../cli/topology/assembly.ts';
import { INTERNET } from '../../../../tools/rehearse/types.ts';

export const REGION = 'us-east-1';
export const IMAGE_PARAMETER = '/imagebuilder/picl-idp/small/image/service/1';
export const TARGETS = 'services';
export const INTERFACE_TAG = 'small/keeper-1';

const SERVICE_DATA = `#!/bin/sh
set -eu
echo "this machine is $(hostname)"
echo ran >> /var/lib/times
`;

/** Mirrors the user data of Cassandra nodes and log routers. */
const KEEPER_DATA = `#!/bin/sh
set -eu
echo ${INTERNET.aws} ec2.${REGION}.amazonaws.com >> /etc/hosts
cat > /etc/picl-idp/attach.env <<'END'
ATTACH_REGION=${REGION}
ATTACH_VOLUME_TAG=picl-idp:volume=small/keeper-1
ATTACH_MOUNT_POINT=/var/lib/picl-idp
ATTACH_WAIT_MS_MAX=60000
END
systemctl start --no-block picl-idp-attach.service
`;

const MAY_ATTACH = {
  Effect: 'Allow',
  Action: ['ec2:DescribeVolumes', 'ec2:AttachVolume', 'ec2:DescribeNetworkInterfaces'],
  Resource: '*',
};

const resource = (Type: string, Properties: Properties): Resource => ({ Type, Properties });
const reference = (id: string): Properties => ({ Ref: id });

function subnet(zone: string, range: string): Resource {
  return resource('AWS::EC2::Subnet', { VpcId: reference('Network'), AvailabilityZone: zone, CidrBlock: range });
}

function associated(subnetId: string): Resource {
  const properties = { SubnetId: reference(subnetId), RouteTableId: reference('Routes') };
  return resource('AWS::EC2::SubnetRouteTableAssociation', properties);
}

function template(role: string, { userData, machine }: { userData: string; machine?: string }): Resource {
  const tags = [
    { Key: 'picl-idp:role', Value: role },
    ...(machine === undefined ? [] : [{ Key: 'picl-idp:machine', Value: machine }]),
  ];
  return resource('AWS::EC2::LaunchTemplate', {
    LaunchTemplateData: {
      ImageId: `resolve:ssm:${IMAGE_PARAMETER}`,
      InstanceType: 't4g.small',
      IamInstanceProfile: { Arn: { 'Fn::GetAtt': ['Profile', 'Arn'] } },
      NetworkInterfaces: [{ DeviceIndex: 0, AssociatePublicIpAddress: true, Groups: [reference('Rules')] }],
      TagSpecifications: [{ ResourceType: 'instance', Tags: tags }],
      UserData: Buffer.from(userData).toString('base64'),
    },
  });
}

function group(
  launchTemplate: string,
  machines: string,
  subnets: readonly string[],
  others: Properties = {},
): Resource {
  return resource('AWS::AutoScaling::AutoScalingGroup', {
    HealthCheckType: 'EC2',
    LaunchTemplate: { LaunchTemplateId: reference(launchTemplate), Version: '1' },
    MinSize: machines,
    MaxSize: '4',
    VPCZoneIdentifier: subnets.map(reference),
    ...others,
  });
}

export const SMALL_STACK: AssembledStack = {
  name: 'small-us-east-1',
  environment: 'small',
  layer: undefined,
  account: '123456789012',
  region: REGION,
  dependencies: [],
  terminationProtection: false,
  tags: { 'picl-idp:environment': 'small' },
  executionRoleArn: undefined,
  bootstrap: undefined,
  template: {
    Resources: {
      Network: resource('AWS::EC2::VPC', { CidrBlock: '10.40.0.0/16' }),
      SubnetA: subnet('us-east-1a', '10.40.8.0/24'),
      SubnetB: subnet('us-east-1b', '10.40.9.0/24'),
      Gateway: resource('AWS::EC2::InternetGateway', {}),
      Attachment: resource('AWS::EC2::VPCGatewayAttachment', {
        VpcId: reference('Network'),
        InternetGatewayId: reference('Gateway'),
      }),
      Routes: resource('AWS::EC2::RouteTable', { VpcId: reference('Network') }),
      RouteOut: resource('AWS::EC2::Route', {
        RouteTableId: reference('Routes'),
        DestinationCidrBlock: '0.0.0.0/0',
        GatewayId: reference('Gateway'),
      }),
      RoutesOfA: associated('SubnetA'),
      RoutesOfB: associated('SubnetB'),
      Role: resource('AWS::IAM::Role', {
        AssumeRolePolicyDocument: { Version: '2012-10-17', Statement: [] },
        Policies: [{ PolicyName: 'Attach', PolicyDocument: { Version: '2012-10-17', Statement: [MAY_ATTACH] } }],
      }),
      Profile: resource('AWS::IAM::InstanceProfile', { Roles: [reference('Role')] }),
      Rules: resource('AWS::EC2::SecurityGroup', { GroupDescription: 'none', VpcId: reference('Network') }),
      Volume: resource('AWS::EC2::Volume', {
        AvailabilityZone: 'us-east-1a',
        Size: 1,
        Tags: [{ Key: 'picl-idp:volume', Value: 'small/keeper-1' }],
      }),
      Interface: resource('AWS::EC2::NetworkInterface', {
        SubnetId: reference('SubnetA'),
        PrivateIpAddress: '10.40.8.20',
        GroupSet: [reference('Rules')],
        Tags: [{ Key: 'picl-idp:interface', Value: INTERFACE_TAG }],
      }),
      ServiceTemplate: template('service', { userData: SERVICE_DATA }),
      Targets: resource('AWS::ElasticLoadBalancingV2::TargetGroup', {
        Name: TARGETS,
        Port: 8080,
        Protocol: 'HTTP',
        VpcId: reference('Network'),
      }),
      Services: group('ServiceTemplate', '2', ['SubnetA', 'SubnetB'], {
        HealthCheckType: 'ELB',
        HealthCheckGracePeriod: 1,
        TargetGroupARNs: [reference('Targets')],
      }),
      KeeperTemplate: template('keeper', { userData: KEEPER_DATA, machine: 'small/keeper-1' }),
      Keeper: group('KeeperTemplate', '1', ['SubnetA']),
    },
  },
};
