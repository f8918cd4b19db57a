/** Tests the parsing and matching of the sign-up allowlist. */

import { expect, test } from '@jest/globals';
import { allowlist, maySignUp } from '../../../../app/domain/accounts/sign-up-policy.ts';

const ALLOWED = allowlist.parse('\ufeffAna@Example.org, example.COM\r\n@bücher.example,*@example.net,');

test.each(['ANA@example.org', 'bo@Example.com', 'bo@xn--bcher-kva.example', 'bo@BÜCHER.example', 'bo@example.net'])(
  '%s may sign up',
  (email) => expect(maySignUp(email, ALLOWED)).toBe(true),
);

test.each([
  'ana+1@example.org',
  'diana@example.org',
  'bo@sub.example.com',
  'bo@notexample.com',
  'bo@example.com.evil.example',
  'bo@evil.example@example.com',
  'bo%evil.example@example.com',
  'evil.example!bo@example.com',
])('%s may not sign up', (email) => expect(maySignUp(email, ALLOWED)).toBe(false));

test.each(['ana', '*.example.org', 'ana@', 'https://example.org'])('the error names the entry %s', (entry) =>
  expect(allowlist.safeParse(`example.org,${entry}`).error?.issues[0]?.message).toContain(`"${entry}" is neither`),
);

test.each([
  '“example.org',
  'example.com”',
  'a.example，b.example',
  "'ana@example.org",
  '.*@example.org',
  'ana*@example.org',
  '%@example.org',
])('rejects the pasted punctuation or pattern in %s', (entry) =>
  expect(allowlist.safeParse(entry).error?.issues[0]?.message).toContain(`"${entry}" is neither`),
);
