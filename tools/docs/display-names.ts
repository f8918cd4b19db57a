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

const PURPOSE_RULES: RewriteRules = [
  [/^clients call .*/, 'client requests'],
  [/^clients that forgot TLS are sent to it$/, 'redirect from HTTP to HTTPS'],
  [/^clients that forgot TLS, and the authority .*/, 'redirect from HTTP to HTTPS, and ACME domain validation'],
  [/^the balancer .* and probes (them|it)$/, 'forwarded traffic and health checks'],
  [/^the balancer asks nodes whether they are well$/, 'health checks'],
  [/.* send commands$/, 'database write commands'],
  [/.* call AWS$/, 'AWS API calls'],
  [/.* read, with a login that cannot write$/, 'read-only CQL queries'],
  [/^dbwriters read and write$/, 'CQL reads and writes'],
  [/^webheads push to the servers of devices$/, 'push notifications'],
  [/^lines (go to the log routers|of log routers .*)$/, 'log shipping'],
  [/^dbwriters tell services of accounts, .*/, 'publishing account events, sending email and reading bounces'],
  [/^token servers read keys of issuers, .*/, "fetching token issuers' public keys and reading account events"],
  [/^sessions of operators through .*/, "operators' port-forwarded CQL connections"],
  [/^replication$/, 'replication between regions'],
  [/^log routers take their volumes/, 'attaching EBS volumes'],
  [/operators open sessions$/, "operators' SSM sessions"],
  [/^log routers write lines, and operators .*/, "indexing logs, and operators' port-forwarded searches"],
  [/^log routers write lines into the search domain$/, 'indexing logs from the other region'],
  [/^mails of a load test end in the sink$/, 'delivering test emails by SMTP'],
  [/^generators read the mails of their users$/, 'reading test emails'],
  [/^generators call the services as clients do$/, 'load test requests to the public endpoints'],
  [/^AWS, packages, Node and Cassandra$/, 'AWS API calls, and downloads of OS packages, Node and Cassandra'],
  [/^packages of the distribution, which are signed$/, 'downloads of signed OS packages'],
  [/^AWS, pushes and the authority$/, 'AWS API calls, push notifications and ACME certificate requests'],
];

/** Returns the heading for an IAM role, given the role's description. */
export const displayRole = (description: string) => applyRules(ROLE_RULES, description);

/** Returns the name to show for a resource in a policy. */
export const displayResource = (label: string) => applyRules(RESOURCE_RULES, label);

/** Returns the name to show for a connection's source or destination, given its security group's description. */
export const displayEndpoint = (description: string) => applyRules(ENDPOINT_RULES, description);

/** Returns the purpose of a connection, given its security group rule's description. */
export const displayPurpose = (description: string) => applyRules(PURPOSE_RULES, description);

/** Applies the rules in order. Each rule sees the result of the previous rules. */
function applyRules(rules: RewriteRules, original: string): string {
  return rules.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), original);
}
