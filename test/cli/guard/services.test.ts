/** The guard's rules for a lower Sync quota, a removed OAuth client, and a role that loses a secret. */

import { describe, expect, test } from '@jest/globals';
import { readBoxConfig } from '../../../app/box/options/config.ts';
import { storageQuotaOf } from '../../../app/box/plan/built-in-storage.ts';
import { THUNDERBIRD_ID } from '../../../app/domain/oauth/scopes.ts';
import { MYSQL_QUOTA_MIB } from '../../../app/services/syncstorage/limits.ts';
import { planRollback } from '../../../cli/deploy/rollback-plan.ts';
import { compareStacks } from '../../../cli/guard/compare.ts';
import { refusedSecretLosses } from '../../../cli/guard/secret-access.ts';
import { DEFAULT_QUOTA_MIB, refusedSettingChanges, scriptOf } from '../../../cli/guard/service-settings.ts';
import { flaggedNames, isPassing, judge } from '../../../cli/guard/verdict.ts';
import { type AssembledStack, type Properties, resourcesOf } from '../../../cli/topology/assembly.ts';
import { readUserData } from '../../../cli/topology/user-data.ts';
import { mysqltest } from '../../fixtures/regions/mysqltest.ts';
import { stackWith } from '../../support/stack-with.ts';
import { hardenedStacks } from '../../support/topology/assembly.ts';
import { stacksAfter } from '../../support/topology/synthesized.ts';
import { editedStack, environmentStacks } from '../review/support/edited-stacks.ts';
import { reviewText } from '../review/support/review-text.ts';
import { DATA, launchTemplate, verdictOf } from './support/small-stacks.ts';

type Stacks = readonly AssembledStack[];

const client = (id: string) => ({ id, name: 'Notes', redirectUri: 'https://notes.example.org/', scope: 'profile' });
const NOTES = '0123456789abcdef';
const TASKS = 'fedcba9876543210';
const MYSQLTEST = environmentStacks('mysqltest');
const DEV = environmentStacks('dev');
const oauthClients = [client(NOTES), client(THUNDERBIRD_ID)];
const RAISED = stacksAfter(
  { mysqltest: { ...structuredClone(mysqltest), oauthClients }, 'mysqltest.shape.twoRegions.sync.quotaMiB': 5000 },
  'mysqltest',
);

const replaced = (stacks: Stacks, from: string | RegExp, to: string): Stacks =>
  JSON.parse(JSON.stringify(stacks).replaceAll(from, to));
const withQuota = (mib: number) => replaced(RAISED, 'QUOTA_MIB=5000', `QUOTA_MIB=${mib}`);
const findings = (before: Stacks, after: Stacks) =>
  verdictOf(before, after).refusedByAws.map(({ resource, what }) => `${resource.replace(/[0-9A-F]{8}$/, '')} ${what}`);

describe('the Sync quota', () => {
  const lowered = (from: number, to: number) =>
    `mysqltest-us-east-1-sync/SyncstorageTemplate lowers the Sync quota from ${from} to ${to} MiB`;

  test('must not fall below the default, below a set value, or back to the default', () => {
    expect(findings(MYSQLTEST, withQuota(1))).toEqual([lowered(1000, 1)]);
    expect(findings(RAISED, withQuota(4999))).toEqual([lowered(5000, 4999)]);
    expect(findings(RAISED, MYSQLTEST)).toContain(lowered(5000, 1000));
  });

  test('of a new stack must reach the highest deployed one', () => {
    const node = (layer: string, mib: number) =>
      stackWith(`prod-us-east-1-${layer}`, {
        Template: launchTemplate({ FILE: '/syncstorage.env', SYNCSTORAGE_QUOTA_MIB: String(mib) }),
      });
    const before = [node('small', 10), node('large', 20)];
    expect(findings(before, [...before, node('new', 19)])).toEqual([
      'prod-us-east-1-new/Template lowers the Sync quota from 20 to 19 MiB',
    ]);
  });

  test('may rise, or be set to the default', () =>
    expect([findings(MYSQLTEST, RAISED), findings(MYSQLTEST, withQuota(1000))]).toEqual([[], []]));

  test('must not fall on a box, or when a box becomes clusters', () => {
    const box = (mib: number) => replaced(DEV, '"BOX_PRODUCTION=true"', `$&,"BOX_STORAGE_QUOTA_MIB=${mib}"`);
    expect([...findings(DEV, box(10)), ...findings(box(2000), DEV)]).toEqual([
      expect.stringMatching(/^dev-us-east-1-box\/.* from 1000 to 10 MiB$/),
      expect.stringMatching(/^dev-us-east-1-box\/.* from 2000 to 1000 MiB$/),
    ]);
    expect(refusedSettingChanges({ before: DEV, after: withQuota(10) })).toMatchObject([
      { what: 'lowers the Sync quota from 1000 to 10 MiB' },
    ]);
  });

  // To change a default, write the quota into the templates, so that the guard sees the change.
  test('has the default that the guard assumes', () => {
    const [boxScript = ''] = resourcesOf(DEV, 'AWS::EC2::LaunchTemplate').map(scriptOf);
    const boxDefault = storageQuotaOf(readBoxConfig(readUserData(boxScript).files['box'] ?? {}));
    expect([MYSQL_QUOTA_MIB, boxDefault]).toEqual([DEFAULT_QUOTA_MIB, DEFAULT_QUOTA_MIB]);
  });
});

describe('a configured OAuth client', () => {
  const REMOVED = ['us-east-1', 'us-west-2'].map(
    (region) => `mysqltest-${region}-services/WebheadTemplate removes the OAuth client ${NOTES}`,
  );

  test('must not go with the whole list, or get another id', () => {
    expect(findings(withQuota(1000), MYSQLTEST)).toEqual(REMOVED);
    expect(findings(RAISED, replaced(RAISED, NOTES, TASKS))).toEqual(REMOVED);
  });

  test('may be renamed, and may go if it is also built in', () =>
    expect(findings(RAISED, replaced(replaced(RAISED, 'Notes', 'Memos'), THUNDERBIRD_ID, TASKS))).toEqual([]));

  test('must not be removed from a box', () =>
    expect(findings(stacksAfter({ 'dev.oauthClients': oauthClients }, 'dev'), DEV)).toEqual([
      expect.stringMatching(new RegExp(`^dev-us-east-1-box/.* removes the OAuth client ${NOTES}$`)),
    ]));
});

test('a rollback may take back a higher quota and a new client', () => {
  const target = { stacks: MYSQLTEST, schema: { mysql: 1 } };
  const schema = { store: 'mysql', applied: 1, required: 1 } as const;
  const { stacks, obstacles } = planRollback(RAISED, target, schema, { schemas: [], registered: [] });
  expect([stacks.length, obstacles]).toEqual([3, []]);
});

describe('a secret that a service reads', () => {
  const KEYRING = 'picl-idp/mysqltest/sealing-keyring';
  const { after } = editedStack('mysqltest-us-east-1-services', /"arn:[^"]+\/sealing-keyring-\?+",/g, '');

  test('must stay in its role, which the review reports and an acceptance overrides', () => {
    expect(findings(MYSQLTEST, after)).toEqual([
      `mysqltest-us-east-1-services/DbwriterRole cannot read the secret ${KEYRING}, which its instances' settings name`,
    ]);
    expect(reviewText(MYSQLTEST, after)).toContain('must not be deployed to mysqltest: it is a breaking change');
    const comparison = compareStacks({ before: MYSQLTEST, after });
    expect(isPassing(judge(comparison, flaggedNames(comparison)))).toBe(true);
  });

  const ALLOW = { Effect: 'Allow', Action: 'secretsmanager:GetSecretValue', Resource: 'arn:*:secret:one-*' };

  test.each<[string, Properties[]]>([
    ['a denial', [ALLOW, { ...ALLOW, Effect: 'Deny' }]],
    ['another action', [{ ...ALLOW, Action: 'secretsmanager:DescribeSecret' }]],
    ['only a conditional denial', [{ ...ALLOW, Effect: 'Deny', Condition: {} }]],
  ])('is lost with %s, although another role and another secret were already denied', (_name, statements) => {
    const service = (name: string, Statement: Properties[]) =>
      stackWith(name, {
        Role: { Type: 'AWS::IAM::Role', Properties: { Policies: [{ PolicyDocument: { Statement } }] } },
        Profile: { Type: 'AWS::IAM::InstanceProfile', Properties: { Roles: [{ Ref: 'Role' }] } },
        Template: launchTemplate(
          { ONE: 'secretsmanager:one', TWO: 'secretsmanager:two' },
          { IamInstanceProfile: { Arn: { Ref: 'Profile' } } },
        ),
      });
    const other = service('prod-us-east-1-other', []);
    expect(
      refusedSecretLosses({ before: [other, service(DATA, [ALLOW])], after: [other, service(DATA, statements)] }),
    ).toMatchObject([{ resource: `${DATA}/Role`, what: expect.stringContaining('the secret one,') }]);
  });

  test('may go together with its setting, and is not reported again once it is lost', () => {
    expect(
      findings(MYSQLTEST, replaced(after, `"DBWRITER_SEALING_KEYRING_SECRET=secretsmanager:${KEYRING}",`, '')),
    ).toEqual([]);
    expect(refusedSecretLosses({ before: after, after })).toEqual([]);
  });

  test.each([
    ['mysqltest', () => MYSQLTEST],
    ['prod', () => environmentStacks('prod')],
    ['loadtest', () => environmentStacks('loadtest')],
    ['hardened', hardenedStacks],
  ])('is readable in %s, and its loss is found for every role and kind', (_, stacksOf) => {
    const before = stacksOf();
    expect(refusedSecretLosses({ before: [], after: before })).toEqual([]);
    const named = resourcesOf(before, 'AWS::EC2::LaunchTemplate').flatMap(
      (template) => scriptOf(template).match(/(?<=secretsmanager:)picl-idp\S+/g) ?? [],
    );
    expect(new Set(named).size).toBeGreaterThan(10);
    const lost = refusedSecretLosses({ before, after: replaced(before, '-??????', '-old') });
    expect(lost.map(({ what }) => /secret (\S+),/.exec(what)?.[1]).sort()).toEqual(named.sort());
  });

  test("must stay among the readers in the secret's own policy", () => {
    const before = hardenedStacks();
    const lost = refusedSecretLosses({ before, after: replaced(before, '["webhead","keysigner"]', '["webhead"]') });
    expect(lost.map(({ resource, what }) => `${resource} ${what}`)).toEqual([
      expect.stringMatching(/us-east-1-services\/KeysignerRole.*\/webhead-keysigner,/),
      expect.stringMatching(/us-west-2-services\/KeysignerRole.*\/webhead-keysigner,/),
    ]);
  });
});
