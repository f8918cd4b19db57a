/** Renders an email's subject, link, headers, text part and HTML part. */

import { formatResetOtp } from '../domain/accounts/reset-otp.ts';
import { parseSender } from '../platform/settings/setting-types.ts';
import { escapeHtml } from '../platform/text/escape-html.ts';
import type { Mail, MailContext } from './mail.ts';
import { type MailLanguage, type MailText, mailLanguage, mailText } from './texts.ts';

/**
 * The maximum length of the link in the `X-Link` header. A header line is limited to 998 characters including its name,
 * and a link cannot be folded across lines.
 * @see RFC 5322, 2.1.1
 */
const HEADER_LINK_CHARACTERS_MAX = 990;
/**
 * The maximum length of a link in the body. Line length is no problem there, but proxies and our HTTP servers reject
 * much longer URLs.
 */
const BODY_LINK_CHARACTERS_MAX = 4000;

export interface MailSettings {
  /** The base URL of the pages that emails link to, without a trailing slash. */
  readonly contentUrl: string;
  /** The Sync setup page for users who have verified their address. */
  readonly syncUrl: string;
  readonly sender: string;
}

export interface RenderedMail {
  readonly from: string;
  readonly to: string;
  readonly messageId: string;
  readonly subject: string;
  readonly text: string;
  readonly html: string;
  readonly headers: Readonly<Record<string, string>>;
}

/** @param settings `id` is 32 hex characters, unique per email */
export function renderMail(mail: Mail, { id, ...settings }: MailSettings & { readonly id: string }): RenderedMail {
  const language = mailLanguage(mail.context.acceptLanguage);
  const text = mailText(mail, language);
  const links = candidateLinks(mail, settings);
  const link = links.find(({ length }) => length <= BODY_LINK_CHARACTERS_MAX) ?? links[2];
  const headerLink = links.find(({ length }) => length <= HEADER_LINK_CHARACTERS_MAX);
  const otpParagraph = text.otp === undefined ? '' : `${text.otp.label}:\n${text.otp.value}\n\n`;
  return {
    from: settings.sender,
    // Accounts are keyed by the NFC form of the email address. Send to that form, because a mail server could treat
    // another form as a different mailbox.
    to: mail.to.normalize('NFC'),
    messageId: messageIdOf(id, settings.sender),
    subject: text.subject,
    text: `${text.heading}\n\n${text.body}\n\n${text.action}:\n${link}\n\n${otpParagraph}${text.footnote}\n`,
    html: htmlPart(text, { language, link }),
    headers: {
      'Content-Language': language,
      ...(headerLink === undefined ? {} : { 'X-Link': headerLink }),
      ...codeHeaders(mail),
    },
  };
}

const TEST_MAIL_TEXT = 'The operator of a Firefox Sync server sent this email to test its mail settings. They work.';

/** Renders the admin page's test email. Its text is fixed, so that the page cannot be used to send anything else. */
export function renderTestMail(
  to: string,
  { id, sender }: { readonly id: string; readonly sender: string },
): RenderedMail {
  return {
    from: sender,
    to: to.normalize('NFC'),
    messageId: messageIdOf(id, sender),
    subject: 'Test email from your Sync server',
    text: `${TEST_MAIL_TEXT}\n`,
    html: `<!doctype html>\n<html lang="en"><body><p>${TEST_MAIL_TEXT}</p></body></html>\n`,
    headers: { 'Content-Language': 'en' },
  };
}

function messageIdOf(id: string, sender: string): string {
  return `<${id}@${parseSender(sender).address.split('@').at(-1)}>`;
}

/** Test suites and other programs read the codes from these headers rather than from the text. */
function codeHeaders(mail: Mail): Record<string, string> {
  const service: Record<string, string> =
    mail.context.service === undefined ? {} : { 'X-Service-ID': mail.context.service };
  switch (mail.kind) {
    case 'verify-email':
      return { 'X-Uid': mail.uid, 'X-Verify-Code': mail.code, ...service };
    case 'unlock-account':
      return { 'X-Uid': mail.uid, 'X-Unlock-Code': mail.code, ...service };
    case 'reset-password':
      return {
        'X-Recovery-Code': mail.code,
        ...service,
        ...(mail.context.showsOtp === true && { 'X-Password-Forgot-Otp': formatResetOtp(mail) }),
      };
    case 'approve-new-email':
    case 'verify-new-email':
      return { 'X-Email-Change-Code': mail.code };
    default:
      return {};
  }
}

/**
 * Returns progressively shorter links: the complete link, the link without `resume`, and the link without both `resume`
 * and `redirectTo`. The pages work without these parameters.
 */
function candidateLinks(mail: Mail, settings: MailSettings): readonly [string, string, string] {
  const linkWith = (context: MailContext) => mailLink({ ...mail, context }, settings);
  const { service, redirectTo } = mail.context;
  return [linkWith(mail.context), linkWith({ service, redirectTo }), linkWith({ service })];
}

function mailLink(mail: Mail, { contentUrl, syncUrl }: MailSettings): string {
  const email = mail.accountEmail ?? mail.to;
  switch (mail.kind) {
    case 'verify-email':
      return withQuery(`${contentUrl}/v1/verify_email`, {
        uid: mail.uid,
        code: mail.code,
        email,
        ...linkParameters(mail.context),
      });
    case 'unlock-account':
      return withQuery(`${contentUrl}/v1/complete_unlock_account`, {
        uid: mail.uid,
        code: mail.code,
        ...linkParameters(mail.context),
      });
    case 'reset-password': {
      const { token, code, context } = mail;
      return resetLink(contentUrl, { token, code, email, ...linkParameters(context) });
    }
    case 'email-verified':
      return withQuery(syncUrl, { utm_source: 'email', utm_medium: 'email', utm_campaign: 'fx-account-verified' });
    case 'password-reset':
    case 'password-changed':
      return withQuery(`${contentUrl}/reset_password`, { email });
    case 'approve-new-email':
      return emailChangeLink(contentUrl, mail.newEmail);
    case 'verify-new-email':
      return emailChangeLink(contentUrl, mail.to);
    default:
      return `${contentUrl}/`;
  }
}

/** Opens the form for the codes. A browser does not send the fragment, so the address stays out of proxies' logs. */
function emailChangeLink(contentUrl: string, newEmail: string): string {
  return `${contentUrl}/#${new URLSearchParams({ new_email: newEmail })}`;
}

export function resetLink(contentUrl: string, parameters: Readonly<Record<string, string | undefined>>): string {
  return withQuery(`${contentUrl}/v1/complete_reset_password`, parameters);
}

function linkParameters({ service, redirectTo, resume }: MailContext) {
  return { service, redirectTo, resume };
}

function withQuery(url: string, parameters: Readonly<Record<string, string | undefined>>): string {
  const definedParameters = Object.entries(parameters).filter(
    (entry): entry is [string, string] => entry[1] !== undefined,
  );
  return `${url}?${new URLSearchParams(definedParameters)}`;
}

function htmlPart(text: MailText, { language, link }: { language: MailLanguage; link: string }): string {
  const { subject, heading, body, action, footnote, otp } = text;
  const otpParagraph =
    otp === undefined
      ? ''
      : `<p style="margin: 0 0 24px; line-height: 1.5">${escapeHtml(otp.label)}:<br><code style="word-break: break-all">${escapeHtml(otp.value)}</code></p>\n`;
  const href = escapeHtml(link);
  const font = 'font-family: system-ui, -apple-system, Segoe UI, Helvetica, Arial, sans-serif';
  return `<!doctype html>
<html lang="${language}">
<head><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>${escapeHtml(subject)}</title></head>
<body style="margin: 0; padding: 24px; background: #f4f5f7; color: #1c2430; ${font}">
<main style="max-width: 34em; margin: 0 auto; padding: 32px; background: #ffffff; border-radius: 8px">
<h1 style="margin: 0 0 16px; font-size: 24px; font-weight: 600">${escapeHtml(heading)}</h1>
<p style="margin: 0 0 24px; font-size: 16px; line-height: 1.5">${escapeHtml(body)}</p>
<p style="margin: 0 0 24px"><a href="${href}" style="display: inline-block; padding: 12px 24px; background: #0b5ed7; color: #ffffff; border-radius: 4px; font-size: 16px; text-decoration: none">${escapeHtml(action)}</a></p>
<p style="margin: 0 0 24px; font-size: 13px; line-height: 1.5; word-break: break-all"><a href="${href}" style="color: #0b5ed7">${href}</a></p>
${otpParagraph}<p style="margin: 0; font-size: 13px; line-height: 1.5; color: #566072">${escapeHtml(footnote)}</p>
</main>
</body>
</html>
`;
}
