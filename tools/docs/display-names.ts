/**
 * Translates resource descriptions from the templates into standard AWS terms, for docs/permissions.md and
 * docs/flow-matrix.md. Translating them here leaves deployed resources unchanged: CloudFormation replaces a security
 * group whose description changes. Text that matches no rule is shown as it is.
 */

type RewriteRules = readonly (readonly [pattern: RegExp, replacement: string])[];

const ROLE_RULES: RewriteRules = [
  [/ machines$/, ' instances'],
  [/^ring-N$/, 'Cassandra node (ring-N)'],
  [/^log-router-N$/, 'log router (log-router-N)'],
  [/^generators$/, 'load generator instances'],
  [/^mail sink$/, 'mail sink (test inbox)'],
  [/^box$/, 'box (single-instance deployment)'],
  [/^deletes the stacks$/, 'Scheduled stack deletion'],
  [/^picl-idp-ENV-(\w+) while it is baked$/, 'Image Builder build instance ($1 AMI)'],
  [/^removes old ENV (\w+) images$/, 'Image Builder lifecycle policy ($1 AMI)'],
  [/\bring AMI\b/, 'Cassandra AMI'],
  [/^takes and copies snapshots of the ring volumes$/, 'AWS Backup for Cassandra volumes'],
  [/^writes refused packets$/, 'VPC flow logs'],
];

const RESOURCE_RULES: RewriteRules = [
  [/^key of disks and backups of the ring nodes$/, 'KMS key for Cassandra volumes and backups'],
  [/^key of requests that the firewall of ENV blocked$/, 'KMS key for WAF logs'],
  [/^key of /, 'KMS key for '],
  [/^any key\b/, 'any KMS key'],
  [/^interface of /, 'network interface of '],
  [/^address of /, 'Elastic IP address of '],
  [/^topic AccountEventsTopic$/, 'topic ENV-account-events'],
  [/^topic MailBounces$/, 'topic for email bounces'],
  [/^topic Topic$/, 'topic for operator alerts'],
  [/^(topic|sns) /, 'SNS topic '],
  [/^queue /, 'SQS queue '],
  [/^bucket /, 'S3 bucket '],
  [/^vault /, 'backup vault '],
  // This secret is named `loadtest-key` in every environment, so the ENV placeholder does not apply.
  [/\/ENV-key\//, '/loadtest-key/'],
];

const ENDPOINT_RULES: RewriteRules = [
  [/^machines that bake images$/, 'AMI build instances'],
  [/^endpoints of AWS$/, 'VPC endpoints'],
  [/^search domain$/, 'OpenSearch domain'],
  [/^the box$/, 'box'],
  [/^ring(-node)? /, 'Cassandra '],
  [/^logs /, 'log router '],
  [/^generator /, 'load generator '],
  [/^mail balancer$/, 'mail sink balancer'],
  [/ machines$/, ' instances'],
  [/(?<! load) balancer$/, ' load balancer'],
];

/** Returns the heading for an IAM role, given the role's description. */
export const displayRole = (description: string) => applyRules(ROLE_RULES, description);

/** Returns the name to show for a resource in a policy. */
export const displayResource = (label: string) => applyRules(RESOURCE_RULES, label);

/** Returns the name to show for a connection's source or destination, given its security group's description. */
export const displayEndpoint = (description: string) => applyRules(ENDPOINT_RULES, description);

/** Applies the rules in order. Each rule sees the result of the previous rules. */
function applyRules(rules: RewriteRules, original: string): string {
  return rules.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), original);
}
