/** Resource handlers for Aurora in `npm run trial`. `resource-handler.ts` describes their fields. */

import { asArray, asObject } from '../../../cli/topology/assembly.ts';
import {
  callForResource,
  type ResourceHandlers,
  readFromList,
  valueAtPath,
  withStackTags,
} from './resource-handler.ts';

const NAME_LENGTH_MAX = 255;

export const RDS_HANDLERS: ResourceHandlers = {
  'AWS::RDS::DBSubnetGroup': {
    create: (context, declared) => {
      const parameters = { ...declared, DBSubnetGroupName: context.generatedName(NAME_LENGTH_MAX).toLowerCase() };
      return callForResource(context, 'rds:CreateDBSubnetGroup', parameters, {
        responsePath: 'DBSubnetGroup',
        id: 'DBSubnetGroupName',
      });
    },
    read: async (...parameters) => {
      const group = await readFromList(
        'rds:DescribeDBSubnetGroups',
        'DBSubnetGroups',
        'DBSubnetGroupName',
      )(...parameters);
      return (
        group && {
          ...group,
          SubnetIds: asArray(group['Subnets']).map((subnet) => String(asObject(subnet)['SubnetIdentifier'])),
        }
      );
    },
    writeOnly: ['Tags'],
  },
  'AWS::RDS::DBClusterParameterGroup': {
    create: async (context, { Family: family, Parameters: values, ...rest }) => {
      const name = context.generatedName(NAME_LENGTH_MAX).toLowerCase();
      const group = { DBClusterParameterGroupName: name };
      await context.call('rds:CreateDBClusterParameterGroup', { ...rest, ...group, DBParameterGroupFamily: family });
      const Parameters = Object.entries(asObject(values)).map(([ParameterName, ParameterValue]) => ({
        ParameterName,
        ParameterValue,
      }));
      await context.check('rds:ModifyDBClusterParameterGroup', { ...group, Parameters });
      return { physicalId: name, attributes: {} };
    },
    read: readFromList(
      'rds:DescribeDBClusterParameterGroups',
      'DBClusterParameterGroups',
      'DBClusterParameterGroupName',
    ),
    writeOnly: ['Family', 'Parameters', 'Tags'],
  },
  'AWS::RDS::GlobalCluster': {
    create: (context, declared) =>
      callForResource(context, 'rds:CreateGlobalCluster', declared, {
        responsePath: 'GlobalCluster',
        id: 'GlobalClusterIdentifier',
      }),
    read: readFromList('rds:DescribeGlobalClusters', 'GlobalClusters', 'GlobalClusterIdentifier'),
    writeOnly: ['Tags'],
  },
  'AWS::RDS::DBCluster': {
    // `DeleteAutomatedBackups` is used only when the cluster is deleted.
    create: async (context, { DeleteAutomatedBackups: _, ...declared }) => {
      // Moto accepts any name here.
      const globalName = declared['GlobalClusterIdentifier'];
      const globalClusters = context.registry.ofType('AWS::RDS::GlobalCluster');
      if (globalName !== undefined && !globalClusters.some(({ physicalId }) => physicalId === globalName))
        throw new RangeError(`the global cluster ${globalName} does not exist`);
      // Moto has no default size for Aurora's storage types, and fails without one.
      const parameters = { AllocatedStorage: 1, ...declared, Tags: withStackTags(context, declared['Tags']) };
      const { physicalId, attributes } = await callForResource(context, 'rds:CreateDBCluster', parameters, {
        responsePath: 'DBCluster',
        id: 'DBClusterIdentifier',
      });
      const { DBClusterArn = null, Endpoint: writer = null, ReaderEndpoint: reader = null } = attributes;
      return { physicalId, attributes: { DBClusterArn, 'Endpoint.Address': writer, 'ReadEndpoint.Address': reader } };
    },
    read: readFromList('rds:DescribeDBClusters', 'DBClusters', 'DBClusterIdentifier'),
    writeOnly: [
      'DeleteAutomatedBackups',
      'MasterUserPassword',
      'DBSubnetGroupName',
      'DBClusterParameterGroupName',
      'VpcSecurityGroupIds',
      'Tags',
    ],
  },
  'AWS::RDS::DBInstance': {
    create: async (context, declared) => {
      const parameters = { ...declared, Tags: withStackTags(context, declared['Tags']) };
      const { physicalId, attributes } = await callForResource(context, 'rds:CreateDBInstance', parameters, {
        responsePath: 'DBInstance',
        id: 'DBInstanceIdentifier',
      });
      return { physicalId, attributes: { 'Endpoint.Address': valueAtPath(attributes, 'Endpoint.Address') ?? null } };
    },
    read: readFromList('rds:DescribeDBInstances', 'DBInstances', 'DBInstanceIdentifier'),
    writeOnly: ['Tags'],
  },
};
