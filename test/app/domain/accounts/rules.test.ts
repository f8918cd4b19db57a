/** Table tests for email addresses, generations, token lifetimes, locales, errors and User-Agent parsing. */

import { describe, expect, test } from '@jest/globals';
import { trimAcceptLanguage } from '../../../../app/domain/accounts/accept-language.ts';
import { isEmailAddress, normalizeEmail } from '../../../../app/domain/accounts/email-address.ts';
import { compareGeneration, nextGeneration } from '../../../../app/domain/accounts/generation.ts';
import { isSessionIdle, isTokenExpired, ttlSeconds } from '../../../../app/domain/accounts/lifetimes.ts';
import { isRedirectUrl } from '../../../../app/domain/accounts/redirect-url.ts';
import { isServiceError, SERVICE_ERRORS, serviceError } from '../../../../app/domain/accounts/service-errors.ts';
import { parseUserAgent } from '../../../../app/domain/accounts/user-agent.ts';

describe('an email address', () => {
  test.each([
    'a@b.cd',
    "o'neil+tag@example.org",
    'andré@example.org',
    'user@müller.example',
    'UPPER@Example.Org',
    `${'a'.repeat(240)}@example.org`,
    '.dot@example.org',
    'a`{|}~@example-one.co',
    '日本@例え.jp',
  ])('%s is valid', (email) => expect(isEmailAddress(email)).toBe(true));

  test.each([
    '',
    'a',
    '@example.org',
    'a@b',
    'a@example.',
    'a@example-.org',
    'a@-example.org',
    'a@.example.org',
    'a@example..org',
    'a@example.org-',
    'a@b@example.org',
    'a b@example.org',
    'a@exam ple.org',
    'a@example.org\r\nBcc: x@y.zz',
    'a\u0000@example.org',
    'a\ud800@example.org',
    'a\u2028@example.org',
    'a\u202e@example.org',
    `${'a'.repeat(250)}@example.org`,
    'a@example.org/',
    'a"@example.org',
  ])('%j is invalid', (email) => expect(isEmailAddress(email)).toBe(false));

  test('is case-insensitive', () => expect(normalizeEmail('Me@Example.ORG')).toBe('me@example.org'));
});

describe('a generation', () => {
  test('is the current time, but always exceeds the previous generation', () => {
    expect(nextGeneration(1000, 500)).toBe(1000);
    expect(nextGeneration(1000, 1000)).toBe(1001);
    expect(nextGeneration(1000, 9000)).toBe(9001);
  });

  test("of a token is compared with the account's", () => {
    expect(compareGeneration({ generation: 5 }, { generation: 5 })).toBe('same');
    expect(compareGeneration({ generation: 4 }, { generation: 5 })).toBe('older');
    expect(compareGeneration({ generation: 6 }, { generation: 5 })).toBe('newer');
  });
});

describe('a lifetime', () => {
  test('is 15 minutes for a change token, 60 for a forgot token, and unlimited for a session', () => {
    expect(isTokenExpired('passwordChangeToken', { createdAt: 0 }, 899_999)).toBe(false);
    expect(isTokenExpired('passwordChangeToken', { createdAt: 0 }, 900_000)).toBe(true);
    expect(isTokenExpired('accountResetToken', { createdAt: 0 }, 900_000)).toBe(true);
    expect(isTokenExpired('passwordForgotToken', { createdAt: 0 }, 3_599_999)).toBe(false);
    expect(isTokenExpired('passwordForgotToken', { createdAt: 0 }, 3_600_000)).toBe(true);
    expect(isTokenExpired('sessionToken', { createdAt: 0 }, 1e15)).toBe(false);
  });

  test('is reported in seconds, rounded up and never negative', () => {
    expect(ttlSeconds('passwordForgotToken', { createdAt: 0 }, 1)).toBe(3600);
    expect(ttlSeconds('passwordForgotToken', { createdAt: 0 }, 1000)).toBe(3599);
    expect(ttlSeconds('passwordForgotToken', { createdAt: 0 }, 9_000_000)).toBe(0);
  });

  test('is limited by inactivity only for sessions without a device', () => {
    const options = { now: 1001, maxIdleMs: 1000 };
    expect(isSessionIdle({ lastAccessAt: 0, deviceId: null }, options)).toBe(true);
    expect(isSessionIdle({ lastAccessAt: 1, deviceId: null }, options)).toBe(false);
    expect(isSessionIdle({ lastAccessAt: 0, deviceId: 'ab' }, options)).toBe(false);
  });
});

describe('languages', () => {
  test('are unchanged if the header is short', () =>
    expect(trimAcceptLanguage('pt-BR,en;q=0.5')).toBe('pt-BR,en;q=0.5'));

  test('are truncated at a comma if the header is long', () => {
    const header = Array.from({ length: 100 }, (_, index) => `x${index}`).join(',');
    const trimmed = trimAcceptLanguage(header);
    expect(trimmed.length).toBeLessThan(256);
    expect(header.startsWith(`${trimmed},`)).toBe(true);
  });

  test('are dropped if the first entry is too long', () => expect(trimAcceptLanguage('x'.repeat(300))).toBe(''));
});

describe('errors', () => {
  test('keep their published status and errno', () => {
    const numbers = Object.fromEntries(
      Object.entries(SERVICE_ERRORS).map(([code, { errno, statusCode }]) => [code, `${statusCode}/${errno}`]),
    );
    expect(numbers).toMatchObject({
      ACCOUNT_EXISTS: '400/101',
      UNKNOWN_ACCOUNT: '400/102',
      INCORRECT_PASSWORD: '400/103',
      UNVERIFIED_ACCOUNT: '400/104',
      INVALID_VERIFICATION_CODE: '400/105',
      INVALID_JSON: '400/106',
      INVALID_PARAMETER: '400/107',
      MISSING_PARAMETER: '400/108',
      INVALID_SIGNATURE: '401/109',
      INVALID_TOKEN: '401/110',
      INVALID_TIMESTAMP: '401/111',
      REQUEST_TOO_LARGE: '413/113',
      TOO_MANY_REQUESTS: '429/114',
      INVALID_NONCE: '401/115',
      ENDPOINT_RETIRED: '410/116',
      INCORRECT_EMAIL_CASE: '400/120',
      ACCOUNT_LOCKED: '400/121',
      ACCOUNT_NOT_LOCKED: '400/122',
      UNKNOWN_DEVICE: '400/123',
      SESSION_HAS_DEVICE: '400/124',
      REQUEST_BLOCKED: '400/125',
      ACCOUNT_MUST_BE_RESET: '400/126',
      LOGIN_WITH_OTHER_EMAIL: '400/142',
      SERVICE_UNAVAILABLE: '503/201',
    });
  });

  test('carry their extras and are distinguishable from other errors', () => {
    const error = serviceError('TOO_MANY_REQUESTS', { extras: { retryAfter: 9 } });
    expect(error).toMatchObject({
      errno: 114,
      statusCode: 429,
      message: 'Client has sent too many requests',
      extras: { retryAfter: 9 },
    });
    expect(isServiceError(error)).toBe(true);
    expect(isServiceError(new Error('Client has sent too many requests'))).toBe(false);
  });
});

describe('User-Agent parsing returns common application and OS names', () => {
  const webKit = (system: string, rest: string) =>
    `Mozilla/5.0 (${system}) AppleWebKit/537.36 (KHTML, like Gecko) ${rest}`;
  test.each([
    ['Mozilla/5.0 (X11; Linux x86_64; rv:153.0) Gecko/20100101 Firefox/153.0', 'Firefox', 'Linux'],
    ['Mozilla/5.0 (Android 16; Mobile; rv:156.0) Gecko/156.0 Firefox/156.0', 'Firefox', 'Android'],
    [webKit('iPhone; CPU iPhone OS 18_1 like Mac OS X', 'FxiOS/150.0 Mobile/15E148 Safari/605.1.15'), 'Firefox', 'iOS'],
    [webKit('Windows NT 10.0; Win64; x64', 'Chrome/142.0.0.0 Safari/537.36 Edg/142.0.0.0'), 'Edge', 'Windows'],
    [webKit('X11; Linux x86_64', 'HeadlessChrome/142.0.0.0 Safari/537.36'), 'Chrome', 'Linux'],
    [webKit('X11; CrOS x86_64 14541.0.0', 'Chrome/142.0.0.0 Safari/537.36'), 'Chrome', 'ChromeOS'],
    [webKit('Macintosh; Intel Mac OS X 10_15_7', 'Version/18.1 Safari/605.1.15'), 'Safari', 'macOS'],
    ['Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Thunderbird/140.0', 'Thunderbird', 'Linux'],
    ['firefox-sync-client/1.10.0', 'firefox-sync-client', undefined],
    ['node', 'node', undefined],
    ['Mozilla/5.0', undefined, undefined],
    ['', undefined, undefined],
  ])('%s', (userAgent, program, system) => expect(parseUserAgent(userAgent)).toEqual({ program, system }));
});

test.each([
  ['https://example.org/', true],
  ['http://sync.example.org:8080/', true],
  ['https://notexample.org/', false],
  ['https://sync.example.org.other.example/', false],
  ['https://example.org@other.example/.example.org', false],
  ['javascript://example.org/', false],
  ['xhttps://example.org/', false],
  ['//example.org/', false],
])('%s is a redirect within example.org: %s', (url, expected) => {
  expect(isRedirectUrl(url, 'example.org')).toBe(expected);
});
