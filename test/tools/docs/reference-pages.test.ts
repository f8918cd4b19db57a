/** Tests the generated reference of settings and environment fields. */

import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import * as z from 'zod';
import { flag, integerFrom } from '../../../app/platform/settings/setting-types.ts';
import { integerBetween, listOf } from '../../../regions/fields.ts';
import { fieldComments } from '../../../tools/docs/field-comments.ts';
import { referencePages } from '../../../tools/docs/reference-pages.ts';
import { fieldSections, settingsSections } from '../../../tools/docs/schema-tables.ts';

test('every setting and field has a description, and the pages are up to date: npm run docs updates them', () => {
  for (const [file, text] of Object.entries(referencePages())) expect(readFileSync(file, 'utf8')).toBe(text);
});

const headingsAndRows = (text: string) => text.split('\n').filter((line) => /^(#|\| `)/.test(line));

describe('settings', () => {
  test('are listed with their description, allowed values and default', () => {
    const schema = z.strictObject({
      A_PORT: integerFrom(1, 9).describe('the port'),
      A_TLS: flag.default(true).describe('use TLS'),
      A_MAX: integerFrom(0, 5).describe('a | b').optional(),
    });
    expect(headingsAndRows(settingsSections({ a: schema }))).toEqual([
      '## a',
      '| `A_PORT` | the port | a whole number from 1 to 9 | required |',
      '| `A_TLS` | use TLS | true or false | `true` |',
      '| `A_MAX` | a \\| b | a whole number from 0 to 5 |  |',
      '## Shared settings',
    ]);
  });

  test('share one row if they differ only in their prefix', () => {
    const tls = flag.describe('use TLS');
    const a = z.strictObject({ A_TLS: tls, A_LOG: flag.default(true).describe('log') });
    const bc = z.strictObject({ B_C_TLS: tls, B_C_OTHER_TLS: tls, B_C_LOG: flag.default(false).describe('log') });
    expect(headingsAndRows(settingsSections({ a, 'b-c': bc }))).toEqual([
      '## a',
      '| `A_LOG` | log | true or false | `true` |',
      '## b-c',
      '| `B_C_OTHER_TLS` | use TLS | true or false | required |',
      '| `B_C_LOG` | log | true or false | `false` |',
      '## Shared settings',
      '| `A_TLS`, `B_C_TLS` | use TLS | true or false | required |',
    ]);
  });

  test('of a program with a linked file are listed only if they are shared', () => {
    const tls = flag.describe('use TLS');
    const schemas = {
      a: z.strictObject({ A_TLS: tls }),
      b: z.strictObject({ B_TLS: tls, B_LOG: flag.describe('log') }),
    };
    const text = settingsSections(schemas, {}, { b: 'app/b/config.ts' });
    expect(headingsAndRows(text)).toEqual([
      '## a',
      '## Shared settings',
      '| `A_TLS`, `B_TLS` | use TLS | true or false | required |',
      '## Other programs',
    ]);
    expect(text).toContain('- [b](../../app/b/config.ts)');
  });

  test('are rejected without a description, even if the page only links to them', () => {
    const schemas = { a: z.strictObject({ A_TLS: flag }) };
    expect(() => settingsSections(schemas)).toThrow('A_TLS has no description');
    expect(() => settingsSections(schemas, {}, { a: 'app/a/config.ts' })).toThrow('A_TLS has no description');
  });
});

describe('environment fields', () => {
  const zone = z.strictObject({ slot: integerBetween(0, 7).optional() });
  const schema = z.strictObject({ zones: listOf(zone, { min: 1, max: 2, allowed: '1 or 2 zones' }) });
  const source = `
    const zone = z.strictObject({
      // Not a doc comment.
      /**
       * The subnet's
       * number.
       * @default - the next one
       */
      slot: integerBetween(0, 7).optional(),
    });
    export const schema = z.strictObject({ /** The zones. */ zones: listOf(zone, { min: 1 }) });`;

  test('get their description and default from doc comments, with a section for each object', () => {
    expect(headingsAndRows(fieldSections(schema, fieldComments([source], 'schema')))).toEqual([
      '## Top level',
      '| `zones` | The zones. | a list of 1 or 2 zones: [object](#zones) | required |',
      '## zones',
      "| `slot` | The subnet's number. | an integer from 0 to 7 | the next one |",
    ]);
  });

  test('are rejected without a doc comment', () => {
    const comments = fieldComments([source.replace('/** The zones. */', '')], 'schema');
    expect(() => fieldSections(schema, comments)).toThrow('zones has no description');
  });
});
