/**
 * Tests the definitions that `logs init` writes. AWS-only features are checked against schemas derived from
 * OpenSearch's documentation and sources.
 */

import '../fixtures/mock-regions.ts';
import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import * as z from 'zod';
import { AGENT_FIELDS, LINE_FIELDS, LOGGER_FIELDS } from '../../app/platform/log-fields.ts';
import { environmentLogsCommand } from '../../cli/logs/command.ts';
import { retentionPolicy } from '../../cli/logs/retention.ts';
import { savedObjects } from '../../cli/logs/saved-objects.ts';
import { logIndexTemplate } from '../../cli/logs/template.ts';
import { VIEWS } from '../../cli/logs/views.ts';
import { runInProcess } from '../support/cli/picl-idp.ts';

const FIELDS = Object.keys({ ...LINE_FIELDS, ...AGENT_FIELDS, ...LOGGER_FIELDS });

test('indices have one replica if the domain has several nodes', () => {
  const copies = (machines: number) => logIndexTemplate({ machines }).template.settings.index.number_of_replicas;
  expect([1, 2, 3].map(copies)).toEqual([0, 1, 1]);
});

test('the err field is mapped as an object', () =>
  expect(logIndexTemplate({ machines: 1 }).template.mappings.properties['err']).toEqual({
    dynamic: false,
    properties: {
      type: { type: 'keyword', ignore_above: 8191 },
      message: { type: 'text' },
      code: { type: 'keyword', ignore_above: 8191 },
      cause: { type: 'keyword', ignore_above: 8191 },
      stack: { type: 'text' },
    },
  }));

test('for a single-instance environment, prints the command to run on the instance', async () => {
  const { code, stderr } = await runInProcess([environmentLogsCommand()], ['logs', 'find', 'dev']);
  expect(code).toBe(1);
  const [, program = ''] = / (\/opt\S+) logs find --files \/var\/log\/picl-idp$/m.exec(stderr) ?? [];
  // The path must match the release directory in the systemd units.
  const unit = readFileSync('app/host/units/picl-idp-box.service', 'utf8');
  expect(unit).toContain(program.replace(/[\w-]+\.js$/, 'box.js'));
});

/** The subset of ISM policies that we use, model-written from OpenSearch's documentation. */
const policySchema = z.strictObject({
  description: z.string(),
  default_state: z.string(),
  states: z.array(
    z.strictObject({
      name: z.string(),
      actions: z.array(z.strictObject({ delete: z.strictObject({}) })),
      transitions: z.array(
        z.strictObject({
          state_name: z.string(),
          conditions: z.strictObject({ min_index_age: z.string().regex(/^\d+(d|h|m)$/) }),
        }),
      ),
    }),
  ),
  ism_template: z.array(z.strictObject({ index_patterns: z.array(z.string()), priority: z.int().nonnegative() })),
});

test('an index is deleted when its last line exceeds retention, and every referenced state exists', () => {
  const policy = policySchema.parse(retentionPolicy({ daysKept: 14 }));
  expect(policy.states[0]?.transitions).toEqual([{ state_name: 'deleted', conditions: { min_index_age: '15d' } }]);
  const named = [
    policy.default_state,
    ...policy.states.flatMap((state) => state.transitions.map((one) => one.state_name)),
  ];
  expect(named.filter((name) => !policy.states.some((state) => state.name === name))).toEqual([]);
});

/** Model-written from the saved object mappings in OpenSearch Dashboards, which rejects unknown attributes. */
const searchSource = z.strictObject({ searchSourceJSON: z.string() });
const described = { title: z.string(), description: z.string(), version: z.int(), kibanaSavedObjectMeta: searchSource };
const attributesSchemas = {
  'index-pattern': z.strictObject({ title: z.string(), timeFieldName: z.string() }),
  search: z.strictObject({
    ...described,
    hits: z.int(),
    columns: z.array(z.string()),
    sort: z.array(z.array(z.string())),
  }),
  visualization: z.strictObject({ ...described, visState: z.string(), uiStateJSON: z.string() }),
  dashboard: z.strictObject({
    ...described,
    hits: z.int(),
    panelsJSON: z.string(),
    optionsJSON: z.string(),
    timeRestore: z.boolean(),
    timeFrom: z.string(),
    timeTo: z.string(),
  }),
};

describe('saved objects', () => {
  const objects = savedObjects();

  test.each(objects)('$type $id has valid attributes and references only earlier objects', (object) => {
    expect(attributesSchemas[object.type].safeParse(object.attributes).error).toBeUndefined();
    const before = objects.slice(0, objects.indexOf(object));
    const lost = object.references.filter(({ type, id }) => !before.some((one) => one.type === type && one.id === id));
    expect(lost).toEqual([]);
    // Every reference name in the embedded JSON must be declared in `references`.
    const names = [...JSON.stringify(object.attributes).matchAll(/(?:indexRefName|panelRefName)\\+":\\+"([\w.]+)/g)];
    expect(names.map(([, name]) => name).sort()).toEqual(object.references.map(({ name }) => name).sort());
  });

  test('each saved search is named after a runbook entry', () => {
    const headings = [...readFileSync('docs/runbook.md', 'utf8').matchAll(/^## (.+)$/gm)].map(([, heading]) => heading);
    expect(VIEWS.filter(({ runbookEntry }) => !headings.includes(runbookEntry))).toEqual([]);
  });

  test('saved searches use only declared log fields', () => {
    const named = VIEWS.flatMap(({ query, columns, countBy }) => [
      ...[...query.matchAll(/([\w.]+):/g)].map(([, field = '']) => field).filter((field) => field !== '_exists_'),
      ...[...query.matchAll(/_exists_:([\w.]+)/g)].map(([, field = '']) => field),
      ...columns,
      ...countBy,
    ]);
    expect(named.filter((field) => !FIELDS.includes(field))).toEqual([]);
  });
});
