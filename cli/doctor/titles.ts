/**
 * Maps the `subject` of each `picl-idp doctor` finding to a clearer title for the text output. The subjects themselves
 * cannot be reworded, because scripts match them in the `--json` output.
 */

const TITLES: readonly (readonly [subject: RegExp, title: string])[] = [
  [/^rights of CloudFormation$/, 'CloudFormation permissions'],
  [/^zones of balancers /, 'load balancer zones '],
  [/^zones /, 'Availability Zones '],
  [/^zone /, 'hosted zone '],
  [/^ring places$/, 'Cassandra topology'],
  [/^ring\b/, 'Cassandra'],
  [/^other ring roles$/, 'other Cassandra roles'],
  [/^authority /, 'CA '],
  [/^address list of S3 /, 'S3 prefix list '],
  [/^machine images /, 'AMIs '],
  [/^parent of machine images /, 'parent AMIs '],
  [/^key of shared images /, 'KMS key for shared AMIs '],
  [/^names of /, 'resource names in '],
  [/^network of /, 'VPC of '],
  [/^what is left over$/, 'orphaned resources'],
  [/^facts of the regions$/, 'region settings'],
  [/: processors of standard machines$/, ': On-Demand Standard vCPUs'],
  [/: elastic addresses$/, ': Elastic IP addresses'],
];

/** Returns the title for a finding's subject, or the subject itself if no pattern matches. */
export function titleOf(subject: string): string {
  const rule = TITLES.find(([pattern]) => pattern.test(subject));
  return rule === undefined ? subject : subject.replace(...rule);
}
