/** Checks that docs/design/data-model.md lists every table, and that the request costs cover every route. */

import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { MIGRATIONS } from '../../../../app/storage/cassandra/migrations/list.ts';
import { REQUEST_COSTS } from './request-costs.ts';

const page = readFileSync('docs/design/data-model.md', 'utf8');

test('the request costs cover every route of the API', () => {
  const { paths } = JSON.parse(readFileSync('docs/openapi/accounts.json', 'utf8')) as { paths: Record<string, object> };
  const requests = Object.entries(paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
  );
  const counted = new Set(Object.keys(REQUEST_COSTS).map((request) => request.replace(/[?,].*/, '')));
  // The lock route is development-only, so it is not in the OpenAPI document.
  expect([...counted].sort()).toEqual([...requests, 'POST /v1/account/lock'].sort());
});

test('has a complete overview row for each table', () => {
  const statements = JSON.stringify(MIGRATIONS);
  const tables = [...statements.matchAll(/CREATE TABLE IF NOT EXISTS (picl(?:_claims)?\.\w+)/g)].map(
    ([, name]) => name,
  );
  const rows = [...page.matchAll(/^\| `(picl(?:_claims)?\.\w+)`((?: \| [^|\n]+){5}) \|$/gm)].map(([, name]) => name);
  // The migration runner and the operator lock create their tables outside the migrations.
  expect(rows.sort()).toEqual([...tables, 'picl_claims.schema_migrations', 'picl_claims.operator_turns'].sort());
});
