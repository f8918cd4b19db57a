/**
 * Renders the pages' HTML. The forms support keyboards and screen readers, and the browser script handles their
 * submission.
 */

import { escapeHtml } from '../../../platform/text/escape-html.ts';
import { connectInstructions, withPairing } from './connect.ts';
import {
  codeField,
  EMAIL_INPUT_ATTRIBUTES,
  emailField,
  HIDDEN_USERNAME_INPUT,
  newPasswordFields,
  passwordField,
  secondaryButton,
} from './fields.ts';
import { NO_MAIL_TEXTS } from './no-mail-texts.ts';
import { computerSections, phoneSections } from './pairing-html.ts';
import { pairingTexts } from './pairing-texts.ts';
import { passwordHistoryErasure, passwordHistoryLink, passwordHistorySections } from './password-history-html.ts';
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

interface PageOptions {
  readonly page: PageName;
  readonly language: PageLanguage;
  readonly publicUrl: string;
  /** Pages may link onward to this domain and its subdomains. */
  readonly redirectDomain: string;
  /** Whether the server sends email. */
  readonly hasMail: boolean;
  /** Whether phones can pair by QR code. */
  readonly hasPairing: boolean;
  /** 0 if the server keeps no password history. */
  readonly passwordHistoryDays: number;
  /** The base path of the pages. */
  readonly base: string;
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
  forgot: (texts) => ({
    title: texts.forgotTitle,
    main: `<h1>${texts.forgotTitle}</h1>
<p>${texts.forgotIntro}</p>
<form id="forgot">${emailField(texts)}<button type="submit">${texts.sendLink}</button></form>
<p id="unsent" role="alert" hidden>${texts.forgotUnsent}</p>`,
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
<div id="reset-done" hidden>${connectLink(texts, base)}<p><a href="${base}/">${texts.accountTitle}</a></p></div>`,
  }),
  verify: (texts, { base }) => ({
    title: texts.verifyTitle,
    main: `${singleButtonMain('verify', texts.verifyTitle, texts)}
<form id="contested" hidden><p>${texts.verifyContested}</p>${HIDDEN_USERNAME_INPUT}
${passwordField(texts)}
<p class="aside"><a href="${base}/reset_password">${texts.forgotLink}</a></p>
<button type="submit">${texts.verify}</button></form>`,
  }),
  unlock: (texts) => ({ title: texts.unlockTitle, main: singleButtonMain('unlock', texts.unlockTitle, texts) }),
};

function connectMain(texts: PageTexts, { base, language, publicUrl, hasPairing }: PageOptions): string {
  const { offer, lastStep } = pairingTexts(language);
  const changes = hasPairing ? withPairing(language, pairingLink(offer, publicUrl), lastStep) : {};
  return `<h1>${texts.connect}</h1>
${connectInstructions(language, publicUrl, changes)}
<p class="other"><a href="${base}/">${texts.accountTitle}</a></p>`;
}

/** A page with a single button. */
function singleButtonMain(form: 'verify' | 'unlock', title: string, texts: PageTexts): string {
  return `<h1>${title}</h1>
<p>${texts[`${form}Intro`]}</p>
<form id="${form}"><button type="submit" autofocus>${texts[form]}</button></form>`;
}

/** All sections start hidden, and the script shows one at a time. */
function accountMain(texts: PageTexts, options: PageOptions): string {
  const { base, language, publicUrl, hasPairing } = options;
  return `<section id="signing-in" hidden>
<h1>${texts.signIn}</h1>
<p>${texts.accountIntro}</p>
<form id="sign-in">${emailField(texts)}
${passwordField(texts)}
<p class="aside"><a href="${base}/reset_password">${texts.forgotLink}</a></p>
<button type="submit">${texts.signIn}</button></form>
<p class="other">${texts.noAccount} <button type="button" id="to-sign-up" class="link">${texts.signUp}</button></p>
</section>
<section id="signing-up" hidden>
<h1>${texts.signUp}</h1>
<p>${texts.signUpIntro}</p>
<form id="sign-up">${emailField(texts)}
${newPasswordFields(texts)}<fieldset id="engines" hidden><legend>${texts.engines}</legend>
${ENGINES.map((engine) => engineCheckbox(engine, texts)).join('\n')}
</fieldset>
<button type="submit">${texts.signUp}</button></form>
<p class="other">${texts.hasAccount} <button type="button" id="to-sign-in" class="link">${texts.signIn}</button></p>
</section>
<section id="confirming" hidden>
<h1 tabindex="-1">${texts.confirmTitle}</h1>
<p>${texts.confirmIntro} <strong id="unconfirmed"></strong></p>
<p>${texts.confirmWait}</p>
<p id="unsent" role="alert" hidden>${texts.confirmUnsent}</p>
<p class="buttons"><button type="button" id="resend" class="second">${texts.resendCode}</button>
<button type="button" id="leave" class="second">${texts.otherAccount}</button></p>
</section>
${signInSteps(texts)}
${securitySteps(texts)}
<section id="signed-in" hidden>
<h1 tabindex="-1">${texts.accountTitle}</h1>
<p class="who"><img src="${base}/assets/avatar.svg" alt="" width="40" height="40" loading="lazy"> <strong id="who"></strong></p>
<h2 id="clients-title">${texts.clients}</h2>
<ul id="clients" aria-labelledby="clients-title"></ul>
${connectLink(texts, base)}
${hasPairing ? pairingLink(pairingTexts(language).link, publicUrl) : ''}
<p class="buttons stacked"><button type="button" id="sign-out-others" class="second" hidden>${texts.signOutOthers}</button></p>
${securitySettings(texts)}
${passwordHistoryLink(options)}
<h2>${texts.stored}</h2>
<p id="stored"></p>
<p id="kinds" class="hint" ${dataTypeLabels(texts)}></p>
<details id="deletion" hidden><summary>${texts.deleteStored}</summary>
<p>${texts.deleteStoredWarning}</p>
${passwordHistoryErasure(options)}
<p>${texts.deleteStoredAdvice}</p>
<form id="delete-stored">${HIDDEN_USERNAME_INPUT}
${passwordField(texts)}
<button type="submit" class="danger">${texts.deleteStored}</button></form></details>
<h2>${texts.manageAccount}</h2>
<details><summary>${texts.changePassword}</summary>
<form id="change">${HIDDEN_USERNAME_INPUT}
${passwordField(texts, 'oldPassword')}
${newPasswordFields(texts)}<button type="submit">${texts.changePassword}</button></form></details>
<details><summary>${texts.destroy}</summary>
<p>${texts.destroyWarning}</p>
<form id="destroy">${HIDDEN_USERNAME_INPUT}
${passwordField(texts)}
<button type="submit" class="danger">${texts.destroy}</button></form></details>
<p class="buttons stacked"><button type="button" id="sign-out" class="second">${texts.signOut}</button></p>
</section>
<section id="signed-out" hidden>
<h1 tabindex="-1">${texts.accountTitle}</h1>
</section>`;
}

/** The steps that may follow the password. */
function signInSteps(texts: PageTexts): string {
  return `<section id="second-step" hidden>
<h1>${texts.totp}</h1>
<form id="sign-in-code">${codeField(texts)}<button type="submit">${texts.signIn}</button></form>
<p class="other"><button type="button" id="leave-code" class="link">${texts.otherAccount}</button></p>
</section>
<section id="consent" hidden>
<h1 tabindex="-1">${texts.consentTitle}</h1>
<p><strong id="consent-client"></strong> ${texts.consentIntro}</p>
<ul id="consent-scopes"></ul>
<p>${texts.consentDuration}</p>
<p class="buttons"><button type="button" id="allow">${texts.allow}</button>${secondaryButton('deny', texts.deny)}</p>
</section>`;
}

function securitySettings(texts: PageTexts): string {
  return `<div id="security" hidden>
<h2>${texts.totp}</h2>
<div id="totp-off"><p>${texts.totpOff}</p><p class="buttons stacked">${secondaryButton('add-totp', texts.addTotp)}</p></div>
<div id="totp-on"><p>${texts.totpOn} <strong id="codes-left"></strong></p>
<p id="no-codes" class="warning">${texts.noCodes}</p>
<p class="buttons stacked">${secondaryButton('new-codes', texts.newCodes)}${secondaryButton('remove-totp', texts.removeTotp)}</p></div>
<h2>${texts.recoveryKey}</h2>
<p id="key-off">${texts.keyOff}</p><p id="key-on">${texts.keyOn}</p>
<p class="buttons stacked">${secondaryButton('new-key', texts.newKey)}${secondaryButton('remove-key', texts.removeKey)}</p>
</div>`;
}

/** The steps of a change to the security settings. */
function securitySteps(texts: PageTexts): string {
  return `<section id="reauthenticating" hidden>
<h1 id="change-title">${texts.accountTitle}</h1>
<p>${texts.reauthenticate}</p>
<form id="reauthenticate">${HIDDEN_USERNAME_INPUT}${passwordField(texts)}
<div id="reauthenticate-code">${codeField(texts)}</div><button type="submit">${texts.continue}</button></form>
<p class="other"><button type="button" id="cancel-change" class="link">${texts.cancel}</button></p>
</section>
<section id="totp-setup" hidden>
<h1 tabindex="-1">${texts.totp}</h1>
<p>${texts.scan}</p>
<img id="qr-code" alt="${texts.qrCode}">
<p id="totp-secret" class="secret" translate="no"></p>
<form id="confirm-totp"><label>${texts.appCode}<input name="code" inputmode="numeric" autocomplete="one-time-code" required maxlength="32"></label>
<button type="submit">${texts.continue}</button></form>
<p class="other"><button type="button" id="cancel-setup" class="link">${texts.cancel}</button></p>
</section>
<section id="saving" hidden>
<h1 tabindex="-1">${texts.saveTitle}</h1>
<p id="save-codes">${texts.saveCodes}</p><p id="save-key">${texts.saveKey}</p>
<p id="secret" class="secret" translate="no"></p>
<p><a id="download">${texts.download}</a></p>
<p class="buttons"><button type="button" id="saved">${texts.saved}</button></p>
</section>`;
}

function connectLink(texts: PageTexts, base: string): string {
  return `<p><a href="${base}/connect">${texts.connect}</a></p>`;
}

function pairingLink(label: string, publicUrl: string): string {
  return `<p><a href="${escapeHtml(publicUrl)}/pair">${label}</a></p>`;
}

/** Firefox's Sync engine names. Credit cards are opt-in. */
const ENGINES = ['bookmarks', 'history', 'passwords', 'tabs', 'addons', 'prefs', 'addresses', 'creditcards'] as const;

/** Passes localized labels to the script as data attributes. Each engine's collection has the engine's name. */
function dataTypeLabels(texts: PageTexts): string {
  return ([...ENGINES, 'others'] as const).map((kind) => `data-${kind}="${texts[kind]}"`).join(' ');
}

function engineCheckbox(engine: (typeof ENGINES)[number], texts: PageTexts): string {
  const checked = engine === 'creditcards' ? '' : ' checked';
  return `<label><input type="checkbox" name="engine" value="${engine}"${checked}> ${texts[engine]}</label>`;
}
