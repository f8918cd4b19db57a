/**
 * `picl-idp doctor` check that the required IAM service-linked roles exist. AWS does not create all of them
 * automatically, and a deploy fails without them.
 */

import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { resourcesOf } from '../topology/assembly.ts';
import { type Check, checkEach, type Finding } from './finding.ts';

/** Maps each service to the resource types that need its role. */
const SERVICES: Readonly<Record<string, readonly string[]>> = {
  'autoscaling.amazonaws.com': ['AWS::AutoScaling::AutoScalingGroup'],
  'elasticloadbalancing.amazonaws.com': ['AWS::ElasticLoadBalancingV2::LoadBalancer'],
  'opensearchservice.amazonaws.com': ['AWS::OpenSearchService::Domain'],
  // Deploys of a domain with a custom endpoint have failed without the role under the service's former name.
  'es.amazonaws.com': ['AWS::OpenSearchService::Domain'],
  'rds.amazonaws.com': ['AWS::RDS::DBCluster'],
  'imagebuilder.amazonaws.com': ['AWS::ImageBuilder::Image', 'AWS::ImageBuilder::ImagePipeline'],
  'backup.amazonaws.com': ['AWS::Backup::BackupPlan'],
};

export const linkedRolesCheck: Check = {
  name: 'service-linked roles',
  async run({ environment, stacks, fix }) {
    const requiredServices = Object.entries(SERVICES).filter(([, types]) => resourcesOf(stacks, ...types).length > 0);
    const { default: iam } = await import('@aws-sdk/client-iam');
    return withClient(new iam.IAMClient({ region: 'us-east-1' }), (client) =>
      checkEach(requiredServices, {
        subject: ([service]) => findingSubject(service),
        find: async ([service]): Promise<Finding> => {
          const subject = findingSubject(service);
          const list = new iam.ListRolesCommand({ PathPrefix: `/aws-service-role/${service}/` });
          const { Roles: roles = [] } = await client.send(list, timeoutOptions());
          if (roles.length > 0) return { subject, verdict: 'ok', detail: `${roles[0]?.RoleName}` };
          if (!fix) {
            const remedy = `run npx picl-idp doctor ${environment.name} --fix to create it`;
            return { subject, verdict: 'fault', detail: 'does not exist', remedy };
          }
          const create = new iam.CreateServiceLinkedRoleCommand({ AWSServiceName: service });
          const { Role: role } = await client.send(create, timeoutOptions());
          return { subject, verdict: 'ok', detail: `${role?.RoleName}, just created` };
        },
      }),
    );
  },
};

function findingSubject(service: string): string {
  return `service-linked role of ${service}`;
}
