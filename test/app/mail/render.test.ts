/** Tests email rendering and the choice of language. */

import { describe, expect, test } from '@jest/globals';
import type { Mail } from '../../../app/mail/mail.ts';
import { renderMail } from '../../../app/mail/render.ts';
import { mailLanguage } from '../../../app/mail/texts.ts';
import { CODE, context, ID, SETTINGS, TO, TOKEN, UID } from './fixture.ts';

const MAILS: readonly (readonly [Mail, string, string, string, Record<string, string>])[] = [
  [
    { kind: 'verify-email', to: TO, uid: UID, code: CODE, context },
    'Verify your Firefox Account',
    'Activate now',
    '/v1/verify_email',
    { 'X-Uid': UID, 'X-Verify-Code': CODE, 'X-Service-ID': 'sync' },
  ],
  [{ kind: 'email-verified', to: TO, context }, 'Firefox Account Verified', 'Connect a device', '/connect', {}],
  [
    { kind: 'reset-password', to: TO, token: TOKEN, code: CODE, context },
    'Reset your Firefox Account password',
    'Reset password',
    '/v1/complete_reset_password',
    { 'X-Recovery-Code': CODE },
  ],
  [
    { kind: 'password-reset', to: TO, context },
    'Your Firefox Account password has been reset',
    'Reset it again',
    '/reset_password',
    {},
  ],
  [
    { kind: 'password-changed', to: TO, context },
    'Your Firefox Account password has been changed',
    'Reset password',
    '/reset_password',
    {},
  ],
  [
    { kind: 'unlock-account', to: TO, uid: UID, code: CODE, context },
    'Re-verify your Firefox Account',
    'Unlock account',
    '/v1/complete_unlock_account',
    { 'X-Uid': UID, 'X-Unlock-Code': CODE },
  ],
];

describe.each(MAILS)('the $kind email', (mail, subject, action, path, headers) => {
  const rendered = renderMail(mail, { ...SETTINGS, id: ID });

  test('has its subject, its link in both parts and in a header, and its codes', () => {
    expect(rendered).toMatchObject({ from: SETTINGS.sender, to: TO, subject });
    expect(rendered.headers).toMatchObject({ ...headers, 'Content-Language': 'en' });
    const link = rendered.headers['X-Link'] ?? '';
    expect(new URL(link).pathname).toBe(`/pages${path}`);
    expect(rendered.text).toContain(link);
    expect(rendered.html).toContain(`href="${link.replaceAll('&', '&amp;')}"`);
    expect(rendered.html).toContain(action);
  });

  test("passes on the client's parameters and escapes markup", () => {
    const query = new URL(rendered.headers['X-Link'] ?? '').searchParams;
    if (path.startsWith('/v1/')) expect(Object.fromEntries(query)).toMatchObject(context);
    expect(rendered.html).not.toContain('r"<');
  });

  test('is in Portuguese if requested', () => {
    const portuguese = renderMail(
      { ...mail, context: { ...context, acceptLanguage: 'pt-BR,en;q=0.5' } },
      { ...SETTINGS, id: ID },
    );
    expect(portuguese.headers['Content-Language']).toBe('pt-BR');
    expect(portuguese.html).toContain('<html lang="pt-BR">');
    expect(portuguese.subject).not.toBe(subject);
    if (mail.kind === 'verify-email') expect(portuguese.html).toContain('Ativar agora');
  });
});

test.each([
  [undefined, 'en'],
  ['', 'en'],
  ['de', 'en'],
  ['pt', 'pt-BR'],
  ['pt-br', 'pt-BR'],
  ['pt-BR;q=0.5, en;q=0.9', 'en'],
  [';;q=x,,', 'en'],
] as const)('the language for %j is %s', (acceptLanguage, language) =>
  expect(mailLanguage(acceptLanguage)).toBe(language),
);

test('a notice says so if its change was not confirmed', () => {
  const mail = { kind: 'password-changed', to: TO, context: {} } as const;
  const options = { ...SETTINGS, id: ID };
  expect(renderMail(mail, options).text).not.toContain('may not have taken effect');
  expect(renderMail({ ...mail, isUnconfirmed: true }, options).text).toContain('may not have taken effect');
});
