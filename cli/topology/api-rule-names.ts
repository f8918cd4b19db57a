/** The names of the rules in `api-rules.ts`. They are apart from the rules, so that `--help` does not load those. */

export const API_RULE_NAMES = [
  'topic-policy-sids',
  'refresh-needs-ami-id',
  'rolling-update-size',
  'stack-output-position',
  'user-data-references',
  'document-name',
  'security-group-name',
  'identity-tags',
  'build-instance-tags',
  'vault-policy-actions',
  'global-cluster-version',
] as const;

export type ApiRuleName = (typeof API_RULE_NAMES)[number];
