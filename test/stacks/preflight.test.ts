/** Checks the template snapshots with cdk-preflight, whose rules come from deploys that failed on AWS. It runs offline. */

import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
// The public API only checks an app while it synthesizes. The plugin behind it takes template files.
import { PreflightEnforcePlugin } from 'cdk-preflight/lib/private/enforce.js';
import { BUNDLED_RULES } from 'cdk-preflight/lib/rules.generated.js';
import { filesBelow, parseSnapshots } from '../../cli/guard/snapshot.ts';
import { SNAPSHOTS } from '../../cli/project/paths.ts';
import { tempDir } from '../support/temp-dir.ts';

/** Each entry ignores one rule on the resources whose logical id matches. */
const IGNORED = [
  // Event Ruler, which is EventBridge's matcher, documents `$or` beside other fields, and accepts this pattern.
  { rule: 'pf-events-pattern-or-exclusive', logicalId: /^KeyReads$/ },
];

interface TemplateFile {
  readonly path: string;
  readonly accountId: string;
  readonly region: string;
}

/** @returns one line for each violation that is not ignored. */
function violationsOf(templates: readonly TemplateFile[]): readonly string[] {
  const app = new App({ outdir: tempDir() });
  const plugin = new PreflightEnforcePlugin(BUNDLED_RULES, false);
  const lines: string[] = [];
  // The plugin compiles its rules for one account and region at a time.
  for (const group of Map.groupBy(templates, ({ accountId, region }) => `${accountId}/${region}`).values()) {
    const { accountId, region } = group[0] as TemplateFile;
    const { violations } = plugin.validate({
      appConstruct: app,
      accountId,
      region,
      templatePaths: group.map(({ path }) => path),
      stackTemplates: group.map(({ path }) => ({ templatePath: path, stackConstructPath: path, accountId, region })),
    });
    for (const { ruleName, description, violatingResources } of violations)
      for (const { templatePath, resourceLogicalId = '' } of violatingResources)
        if (!IGNORED.some(({ rule, logicalId }) => rule === ruleName && logicalId.test(resourceLogicalId)))
          lines.push(`${templatePath} ${resourceLogicalId} ${ruleName}: ${description}`);
  }
  return lines;
}

function snapshotTemplates(): readonly TemplateFile[] {
  const files = new Map(filesBelow(SNAPSHOTS).map((path) => [path, readFileSync(join(SNAPSHOTS, path), 'utf8')]));
  const { stackSettings } = parseSnapshots(files);
  return [...files.keys()].flatMap((path) => {
    const stack = stackSettings.get(path.replace('/', '-').replace(/\.json$/, ''));
    const [region] = /^[a-z]+(-[a-z]+)+-\d+/.exec(basename(path)) ?? [];
    if (region === undefined) return [];
    if (stack === undefined) throw new Error(`${path} has no entry in stacks.json`);
    return [{ path: join(SNAPSHOTS, path), accountId: stack.account, region }];
  });
}

test('no snapshot breaks a rule', () => {
  const templates = snapshotTemplates();
  expect(templates).not.toEqual([]);
  expect(violationsOf(templates)).toEqual([]);
});

test('a template that AWS would reject is reported', () => {
  const path = join(tempDir(), 'template.json');
  const Properties = { LoadBalancerAttributes: [{ Key: 'idle_timeout.timeout_seconds', Value: '5000' }] };
  const Resources = { Planted: { Type: 'AWS::ElasticLoadBalancingV2::LoadBalancer', Properties } };
  writeFileSync(path, JSON.stringify({ Resources }));
  expect(violationsOf([{ path, accountId: '111111111111', region: 'us-east-1' }])).toContainEqual(
    expect.stringContaining('Planted pf-elbv2-lb-idle-timeout-range: '),
  );
});
