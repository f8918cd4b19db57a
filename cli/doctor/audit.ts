/** `picl-idp doctor` checks that a CloudTrail trail records every region, and that shell sessions are recorded. */

import type { AdvancedEventSelector, GetEventSelectorsResponse, Trail } from '@aws-sdk/client-cloudtrail';
import { timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';
import { sessionDocumentName } from '../../lib/model/names.ts';
import type { Environment } from '../../regions/schema.ts';
import { type Check, checkEach, fault, ok, type Result, warning } from './finding.ts';

const SECRETS_MANAGER = 'secretsmanager.amazonaws.com';

export const trailCheck: Check = {
  name: 'trail',
  async run({ environment }) {
    if (environment.security?.trail === undefined) {
      const values = environment.keepsData ? "'create', or to 'existing'" : "'existing'";
      const remedy = `set security.trail to ${values} if the account or its organization has a trail (docs/aws/auditing.md)`;
      return [
        { subject: 'trail', ...warning('no trail is configured, so no alarm reports a read of the keys', remedy) },
      ];
    }
    const subject = ({ name }: { name: string }) => `trail ${name}`;
    return checkEach(environment.regions, {
      subject,
      find: async (region) => ({ subject: subject(region), ...(await checkTrails(environment, region.name)) }),
    });
  },
};

export const sessionRecordingCheck: Check = {
  name: 'session recording',
  async run({ environment }) {
    const result = environment.security?.recordSessions
      ? ok(`configured for shells that are opened with the document ${sessionDocumentName(environment)}`)
      : warning('shell sessions are not recorded', 'set security.recordSessions (docs/aws/auditing.md)');
    return [{ subject: 'session recording', ...result }];
  },
};

async function checkTrails({ name, security }: Environment, region: string): Promise<Result> {
  const { CloudTrail } = (await import('@aws-sdk/client-cloudtrail')).default;
  // Shadow trails are the multi-region trails of other regions, and those of the organization.
  const { trailList: trails = [] } = await withClient(new CloudTrail({ region }), (client) =>
    client.describeTrails({ includeShadowTrails: true }, timeoutOptions()),
  );
  const problems: string[] = [];
  const errors: unknown[] = [];
  for (const trail of trails) {
    try {
      const problem = await findProblem(trail);
      if (problem === undefined) return ok(`${trail.TrailARN} records management events, including reads`);
      problems.push(`${trail.Name} ${problem}`);
    } catch (error) {
      // A trail that cannot be inspected matters only if no other trail is sufficient.
      errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
  const remedy =
    security?.trail === 'create'
      ? `npx picl-idp deploy ${name}; if the trail is deployed, undo the manual change that the stack's drift detection shows`
      : 'have the owner of the trail record all management events in this region (docs/aws/auditing.md)';
  return fault(problems.join('; ') || 'no trail covers this region', remedy);
}

/** @returns undefined if the trail is sufficient. */
async function findProblem({ TrailARN: arn, HomeRegion: region = '' }: Trail): Promise<string | undefined> {
  const { CloudTrail } = (await import('@aws-sdk/client-cloudtrail')).default;
  return withClient(new CloudTrail({ region }), async (client) => {
    const status = await client.getTrailStatus({ Name: arn }, timeoutOptions());
    if (status.IsLogging !== true) return 'is not logging';
    if (status.LatestDeliveryError) return `cannot write to its bucket: ${status.LatestDeliveryError}`;
    const selectors = await client.getEventSelectors({ TrailName: arn }, timeoutOptions());
    if (!records(selectors, 'ReadOnly')) return 'does not record all reads of secrets';
    return records(selectors, 'WriteOnly') ? undefined : 'does not record all changes';
  });
}

/** Whether the selectors include this kind of management event, at least for Secrets Manager. */
function records(selectors: GetEventSelectorsResponse, kind: 'ReadOnly' | 'WriteOnly'): boolean {
  const { EventSelectors: basic = [], AdvancedEventSelectors: advanced = [] } = selectors;
  const event = { eventCategory: 'Management', readOnly: String(kind === 'ReadOnly'), eventSource: SECRETS_MANAGER };
  return (
    basic.some(({ IncludeManagementEvents = true, ReadWriteType = 'All' }) => {
      return IncludeManagementEvents && ['All', kind].includes(ReadWriteType);
    }) || advanced.some((selector) => selects(selector, event))
  );
}

/** A selector on any other field, or with any other operator, may omit events and therefore does not count. */
function selects({ FieldSelectors: fields = [] }: AdvancedEventSelector, event: Record<string, string>): boolean {
  return fields.every(({ Field = '', Equals, NotEquals = [], ...otherOperators }) => {
    const value = event[Field];
    if (value === undefined || Object.keys(otherOperators).length > 0) return false;
    return (Equals?.includes(value) ?? true) && !NotEquals.includes(value);
  });
}
