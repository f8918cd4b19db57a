/**
 * Translates the descriptions of deployed resources into clearer names for reports and generated docs.
 * The descriptions themselves cannot be reworded. CloudFormation replaces a security group whose description changes,
 * and `picl-idp review` identifies IAM roles and KMS keys by their descriptions.
 */

type RewriteRules = readonly (readonly [pattern: RegExp, replacement: string])[];

const GROUP_RULES: RewriteRules = [
  [/^machines that bake images$/, 'AMI build instances'],
  [/^endpoints of AWS$/, 'VPC endpoints'],
  [/^search domain$/, 'OpenSearch domain'],
  [/^the box$/, 'box'],
  [/^ring(-node)? /, 'Cassandra '],
  [/^logs /, 'log router '],
  [/^generator /, 'load generator '],
  [/^mail balancer$/, 'mail sink load balancer'],
  [/ machines$/, ' instances'],
  [/(?<! load) balancer$/, ' load balancer'],
];

const ROLE_RULES: RewriteRules = [
  [/ machines$/, ' instances'],
  [/^ring-N$/, 'Cassandra node (ring-N)'],
  [/^log-router-N$/, 'log router (log-router-N)'],
  [/^generators$/, 'load generators'],
  [/^deletes the stacks$/, 'Scheduled stack deletion'],
  [/^picl-idp-ENV-(\w+) while it is baked$/, 'Image Builder build instance ($1 AMI)'],
  [/^removes old ENV (\w+) images$/, 'Image Builder image deletion ($1 AMI)'],
  [/\bring AMI\b/, 'Cassandra AMI'],
  [/^takes and copies snapshots of the ring volumes$/, 'AWS Backup for Cassandra volumes'],
  [/^writes refused packets$/, 'VPC flow logs'],
];

/** Returns the name of a security group, given its description. */
export const groupName = (description: string) => applyRules(GROUP_RULES, description);

/**
 * Returns the name of an IAM role. In `description`, the environment name must already be replaced with `ENV`, and node
 * numbers with `N`.
 */
export const roleName = (description: string) => applyRules(ROLE_RULES, description);

/** Labels for KMS keys, and for SNS topics that would otherwise be shown by logical id. */
export const RESOURCE_LABELS: Readonly<Record<string, string>> = {
  'KMS key for disks and backups of the ring nodes': 'KMS key for Cassandra volumes and backups',
  'KMS key for requests that the firewall of ENV blocked': 'KMS key for WAF logs',
  'SNS topic AccountEventsTopic': 'SNS topic ENV-account-events',
  'SNS topic MailBounces': 'SNS topic for email bounces',
  'SNS topic Topic': 'SNS topic for operator alerts',
};

/** Applies the rules in order. Each rule sees the result of the previous rules. */
function applyRules(rules: RewriteRules, original: string): string {
  return rules.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), original);
}
