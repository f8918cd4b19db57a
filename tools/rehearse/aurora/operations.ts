/** The RDS operations on global databases that moto lacks. Like RDS, they respond before the work is done. */

import type { Operation, Operations } from '../aws/api-proxy.ts';
import { stringParameter } from '../aws/call.ts';
import { AwsApiError } from '../aws/response.ts';
import type { GlobalDatabase } from './global-database.ts';

/** Offers every engine version and instance class in every zone. */
export const RDS_OFFERINGS: Operations = {
  'rds:DescribeOrderableDBInstanceOptions': ({ region }) => ({
    OrderableDBInstanceOptions: {
      OrderableDBInstanceOption: {
        SupportsGlobalDatabases: true,
        AvailabilityZones: { AvailabilityZone: [...'abcdef'].map((letter) => ({ Name: region + letter })) },
      },
    },
  }),
};

export function rdsOperations(database: GlobalDatabase, onError: (error: unknown) => void): Operations {
  const describe = () => {
    const { members, writer, moving } = database;
    if (writer === undefined) throw new AwsApiError('GlobalClusterNotFoundFault', 'Global cluster not found', 404);
    const status = moving?.mayLoseData ? 'failing-over' : 'switching-over';
    return {
      Status: moving === undefined ? 'available' : status,
      GlobalClusterMembers: {
        GlobalClusterMember: members.map((member) => ({ DBClusterArn: member.arn, IsWriter: member === writer })),
      },
      FailoverState: moving && { Status: status, ToDbClusterArn: moving.to.arn, IsDataLossAllowed: moving.mayLoseData },
    };
  };
  const moveWriter: Operation = (call) => {
    const { members, writer, moving, diverged, isCut } = database;
    const mayLoseData = stringParameter(call, 'AllowDataLoss') === 'true';
    const target = members.find(({ arn }) => arn === stringParameter(call, 'TargetDbClusterIdentifier'));
    if (target === undefined || writer === undefined)
      throw new AwsApiError('DBClusterNotFoundFault', 'The target must be the ARN of a member', 404);
    const { region } = mayLoseData ? target : writer;
    if (call.region !== region) throw new AwsApiError('InvalidParameterValue', `Send this request to ${region}`);
    if (moving !== undefined || diverged !== undefined || target === writer || (isCut && !mayLoseData))
      throw new AwsApiError('InvalidGlobalClusterStateFault', 'The global cluster is not in a valid state');
    database.moveWriter(writer, target, mayLoseData).catch(onError);
    return { GlobalCluster: describe() };
  };
  return {
    'rds:DescribeGlobalClusters': () => ({ GlobalClusters: { GlobalClusterMember: describe() } }),
    ...RDS_OFFERINGS,
    'rds:SwitchoverGlobalCluster': moveWriter,
    'rds:FailoverGlobalCluster': moveWriter,
  };
}
