/**
 * Renders the pages' HTML. The forms support keyboards and screen readers, and the browser script handles their
 * submission.
 */

import { escapeHtml } from '../../../platform/text/escape-html.ts';
import { type AccountPageOptions, accountMain, connectLink, pairingLink } from './account-html.ts';
import { connectInstructions, withPairing } from './connect.ts';
import { codeField, EMAIL_INPUT_ATTRIBUTES, emailField, newPasswordFields, passwordField } from './fields.ts';
import { NO_MAIL_TEXTS } from './no-mail-texts.ts';
import { computerSections, phoneSections } from './pairing-html.ts';
import { pairingTexts } from './pairing-texts.ts';
import { passwordHistorySections } from './password-history-html.ts';
import { passwordHistoryTexts } from './password-history-texts.ts';
import { type PageLanguage, type PageTexts, pageTexts } from './texts.ts';

export type PageName =
  | 'account'
  | 'connect'
  | 'forgot'
  | 'verify'
  | 'reset'
  | 'unlock'
  | 'pair-computer'
  | 'pair-phone'
  | 'password-history';

interface PageOptions extends AccountPageOptions {
  readonly page: PageName;
  /** Pages may link onward to this domain and its subdomains. */
  readonly redirectDomain: string;
  /** Names of the built files. */
  readonly script: string;
  readonly style: string;
  readonly passwords: string;
}

/** Renders a complete page. No request data is interpolated: the script reads codes and tokens from the URL. */
export function pageHtml(settings: PageOptions): string {
  const options = { ...settings, base: escapeHtml(settings.base) };
  const { page, language, publicUrl, redirectDomain, base, script, style, passwords } = options;
  const texts = { ...pageTexts(language), ...(options.hasMail ? {} : NO_MAIL_TEXTS[language]) };
  const { title, main } = PAGE_RENDERERS[page](texts, options);
  return documentHtml({
    language,
    title,
    publicUrl,
    head: `<link rel="icon" href="${base}/assets/avatar.svg">
<link rel="stylesheet" href="${base}/assets/${style}">
<script type="module" src="${base}/assets/${script}"></script>`,
    bodyAttributes: ` data-page="${page}" data-url="${escapeHtml(publicUrl)}" data-passwords="${base}/assets/${passwords}" data-redirect-domain="${escapeHtml(redirectDomain)}" data-mail="${options.hasMail}"`,
    main: `<noscript><p class="notice">${texts.noScript}</p></noscript>
${main}
<p id="status" role="status" aria-live="polite" tabindex="-1"></p>
<p><a id="onward" rel="noreferrer" hidden></a></p>`,
  });
}

interface DocumentParts {
  readonly language: PageLanguage;
  readonly title: string;
  /** Its host is shown at the top. */
  readonly publicUrl: string;
  /** The elements for styles and scripts. */
  readonly head: string;
  /** Each with a leading space. @default none */
  readonly bodyAttributes?: string;
  readonly main: string;
}

/** The frame that all pages share. */
export function documentHtml({ language, title, publicUrl, head, bodyAttributes = '', main }: DocumentParts): string {
  return `<!doctype html>
<html lang="${language}">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title} · Firefox Sync</title>
${head}
</head>
<body${bodyAttributes}>
<main>
<p class="server">${pageTexts(language).server} <strong translate="no">${escapeHtml(new URL(publicUrl).host)}</strong></p>
${main}
</main>
</body>
</html>
`;
}

type PageRenderer = (texts: PageTexts, options: PageOptions) => { title: string; main: string };

const PAGE_RENDERERS: Readonly<Record<PageName, PageRenderer>> = {
  account: (texts, options) => ({ title: texts.accountTitle, main: accountMain(texts, options) }),
  connect: (texts, options) => ({ title: texts.connect, main: connectMain(texts, options) }),
  'pair-computer': (texts, options) => ({
    title: pairingTexts(options.language).title,
    main: computerSections(texts, options),
  }),
  'pair-phone': (texts, options) => ({
    title: texts.accountTitle,
    main: `${phoneSections(texts, options.language)}\n${accountMain(texts, options)}`,
  }),
  'password-history': (texts, options) => ({
    title: passwordHistoryTexts(options.language).title,
    main: passwordHistorySections(texts, options),
  }),
  forgot: (texts, { base }) => ({
    title: texts.forgotTitle,
    main: `<h1>${texts.forgotTitle}</h1>
<p>${texts.forgotIntro}</p>
<form id="forgot">${emailField(texts)}<button type="submit">${texts.sendLink}</button></form>
<p id="unsent" role="alert" hidden>${texts.forgotUnsent}</p>
<p class="other"><a id="back" href="${base}/">${texts.backToSignIn}</a></p>`,
  }),
  reset: (texts, { base }) => ({
    title: texts.resetTitle,
    main: `<div id="reset-intro"><h1>${texts.resetTitle}</h1>
<p>${texts.resetIntro}</p>
<p id="reset-loss" class="warning">${texts.resetLoss}</p></div>
<div id="invited" hidden><h1>${texts.invitedTitle}</h1><p>${texts.invitedIntro}</p></div>
<form id="reset">
<label>${texts.email}<input name="email" ${EMAIL_INPUT_ATTRIBUTES} readonly></label>
${newPasswordFields(texts)}<div id="reset-code" hidden>${codeField(texts, 'disabled')}</div>
<div id="reset-key" hidden><label>${texts.recoveryKey}<input name="recoveryKey" autocomplete="off" spellcheck="false"></label>
<label class="choice"><input type="checkbox" name="withoutKey"> ${texts.withoutKey}</label></div>
<button type="submit">${texts.reset}</button></form>
<div id="reset-refused" hidden><p><a href="${base}/">${texts.signIn}</a></p><p><a href="${base}/reset_password">${texts.newLink}</a></p></div>
<div id="reset-done" hidden>${connectLink(texts, base)}<p><a href="${base}/">${texts.accountTitle}</a></p></div>`,
  }),
  verify: (texts, { base }) => ({
    title: texts.verifyTitle,
    main: `${singleButtonMain('verify', texts, base)}
<form id="verify-password" hidden><p>${texts.verifyPassword}</p>${emailField(texts)}
${passwordField(texts)}
<p class="aside"><a href="${base}/reset_password">${texts.forgotLink}</a></p>
<button type="submit">${texts.verify}</button></form>`,
  }),
  unlock: (texts, { base }) => ({ title: texts.unlockTitle, main: singleButtonMain('unlock', texts, base) }),
};

function connectMain(texts: PageTexts, { base, language, publicUrl, hasPairing }: PageOptions): string {
  const { offer, lastStep } = pairingTexts(language);
  const changes = hasPairing ? withPairing(language, pairingLink(offer, publicUrl), lastStep) : {};
  return `<h1>${texts.connect}</h1>
${connectInstructions(language, publicUrl, changes)}
<p class="other"><a href="${base}/">${texts.accountTitle}</a></p>`;
}

/** A page with a single button. */
function singleButtonMain(form: 'verify' | 'unlock', texts: PageTexts, base: string): string {
  return `<h1>${texts[`${form}Title`]}</h1>
<p id="intro">${texts[`${form}Intro`]}</p>
<p id="done" hidden><a href="${base}/">${texts.accountTitle}</a></p>
<form id="${form}"><button type="submit" autofocus>${texts[form]}</button></form>`;
}
