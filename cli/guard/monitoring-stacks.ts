/** Identifies monitoring-only stacks, which can be deleted and redeployed without affecting the service. */

import type { AssembledStack } from '../topology/assembly.ts';

/** Resource types for alarms, notifications and health checks. */
const MONITORING_TYPES = /^AWS::(CloudWatch|Events|SNS|Budgets)::|^AWS::Route53::HealthCheck$/;

/** Whether a stack has only monitoring resources and no exports. Deleting it loses only its SNS subscriptions. */
export function isMonitoringOnly({ template }: AssembledStack): boolean {
  const hasExports = Object.values(template.Outputs ?? {}).some(({ Export: exported }) => exported !== undefined);
  return !hasExports && Object.values(template.Resources).every(({ Type: type }) => MONITORING_TYPES.test(type));
}
