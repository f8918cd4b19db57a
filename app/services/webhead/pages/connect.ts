/** The page that explains how to connect a device to this server. It needs no sign-in, and shows no credential. */

import { encodeQR } from 'qr';
import {
  accountPreferences,
  PAIRING_VERSION_PREFERENCE,
  type Preferences,
} from '../../../platform/firefox/firefox-preferences.ts';
import { isLoopbackUrl } from '../../../platform/http/addresses.ts';
import { escapeHtml } from '../../../platform/text/escape-html.ts';
import { code, preferenceFilesHtml } from './connect-files.ts';
import type { PageLanguage } from './texts.ts';

const DESKTOP_PREFERENCE = 'identity.fxaccounts.autoconfig.uri';
const HTTP_PREFERENCE = 'identity.fxaccounts.allowHttp';
const ENABLED_PREFERENCE = 'identity.fxaccounts.enabled';

/** Phones show their hidden settings only in English, so those names are not translated. */
const ENGLISH = {
  question: 'Which device do you want to connect?',
  intro: 'Firefox must know this server’s URL before you sign in:',
  copy: 'Copy the URL',
  qrSummary: 'Reading this on a computer? Show the URL as a QR code',
  steps: 'Then, on the device:',
  qrCode: 'QR code of the URL',
  qrHint:
    '<strong>This code only holds the URL. It does not pair or sign in.</strong> Scan it with the camera app, not with Firefox, and copy the URL.',
  signOut: 'If Firefox is signed in to another account, sync once more and sign out. Keep the data on the device.',
  loopback: (url: string) =>
    `Only this computer can reach ${url}. For other devices, the operator must give the server a public https URL.`,
  desktop: 'Computer',
  desktopSteps: [
    `Open <code>about:config</code>, and set <code>${DESKTOP_PREFERENCE}</code> to the URL. In LibreWolf, also set <code>${ENABLED_PREFERENCE}</code> to <code>true</code>.`,
    `Set <code>${PAIRING_VERSION_PREFERENCE}</code> to <code>1</code>, so that no script gets your Sync key without your password. If it is missing, create it as a <em>Number</em>.`,
    'Restart Firefox.',
    'Open Settings, <em>Account and sync</em>, and sign in.',
  ],
  allowHttp: `Also create <code>${HTTP_PREFERENCE}</code> with the value <code>true</code>.`,
  /** HTML that follows a phone's steps. */
  pairingOffer: '',
  phone: 'Phone or tablet',
  android: 'Android phone or tablet',
  androidSteps: [
    'In Settings, <em>About Firefox</em>, tap the logo five times.',
    'Go back, open <em>Sync Debug</em>, and enter the URL as <em>Custom Mozilla account server</em>. Leave <em>Custom Sync server</em> empty.',
    'Stop Firefox and open it again.',
    'In Settings, sign in with your email instead of scanning a code.',
  ],
  ios: 'iPhone or iPad',
  iosSteps: [
    'In Settings, tap the version of Firefox five times.',
    'Open <em>Advanced Sync Settings</em>, turn on <em>Use Custom FxA Content Server</em>, and enter the URL.',
    'Close Firefox and open it again.',
    'In Settings, sign in with your email instead of scanning a code.',
  ],
};

export type ConnectTexts = typeof ENGLISH;

const BRAZILIAN_PORTUGUESE: ConnectTexts = {
  question: 'Qual dispositivo você quer conectar?',
  intro: 'O Firefox precisa conhecer a URL deste servidor antes de você entrar:',
  copy: 'Copiar a URL',
  qrSummary: 'Está lendo em um computador? Mostrar a URL como código QR',
  steps: 'Depois, no dispositivo:',
  qrCode: 'Código QR da URL',
  qrHint:
    '<strong>Este código contém apenas a URL. Ele não pareia nem faz entrar.</strong> Leia-o com o aplicativo da câmera, não com o Firefox, e copie a URL.',
  signOut:
    'Se o Firefox estiver conectado a outra conta, sincronize mais uma vez e saia. Mantenha os dados no dispositivo.',
  loopback: (url) =>
    `Só este computador alcança ${url}. Para outros dispositivos, o operador precisa dar ao servidor uma URL https pública.`,
  desktop: 'Computador',
  desktopSteps: [
    `Abra <code>about:config</code> e defina <code>${DESKTOP_PREFERENCE}</code> como a URL. No LibreWolf, defina também <code>${ENABLED_PREFERENCE}</code> como <code>true</code>.`,
    `Defina <code>${PAIRING_VERSION_PREFERENCE}</code> como <code>1</code>, para que nenhum script obtenha sua chave do Sync sem a sua senha. Se ela não existir, crie-a como <em>Número</em>.`,
    'Reinicie o Firefox.',
    'Abra Configurações, <em>Conta e sincronização</em>, e entre.',
  ],
  allowHttp: `Crie também <code>${HTTP_PREFERENCE}</code> com o valor <code>true</code>.`,
  pairingOffer: '',
  phone: 'Celular ou tablet',
  android: 'Celular ou tablet Android',
  androidSteps: [
    'Em Configurações, <em>Sobre o Firefox</em>, toque cinco vezes no logotipo.',
    'Volte, abra <em>Sync Debug</em> e informe a URL em <em>Custom Mozilla account server</em>. Deixe <em>Custom Sync server</em> vazio.',
    'Encerre o Firefox e abra-o de novo.',
    'Em Configurações, entre com seu e-mail em vez de ler um código.',
  ],
  ios: 'iPhone ou iPad',
  iosSteps: [
    'Em Configurações, toque cinco vezes na versão do Firefox.',
    'Abra <em>Advanced Sync Settings</em>, ative <em>Use Custom FxA Content Server</em> e informe a URL.',
    'Feche o Firefox e abra-o de novo.',
    'Em Configurações, entre com seu e-mail em vez de ler um código.',
  ],
};

/** Anyone can request the page, so the code is encoded only once. */
const qrCodeByUrl = new Map<string, string>();

/**
 * Asks which device the user has. Each answer opens its own steps, which needs no script.
 * @param changes replaces texts, for a server that needs other settings
 * @param preferences the content of the files that computers can download
 */
export function connectInstructions(
  language: PageLanguage,
  url: string,
  changes: Partial<ConnectTexts> = {},
  preferences: Preferences = accountPreferences(url),
): string {
  const texts = { ...connectTexts(language), ...changes };
  const needsHttp = url.startsWith('http:') && texts.allowHttp !== '';
  const desktopSteps = texts.desktopSteps.toSpliced(1, 0, ...(needsHttp ? [texts.allowHttp] : []));
  const desktop = `${urlHtml(texts, url, 'server-url')}
${stepList(desktopSteps)}
${preferenceFilesHtml(language, preferences)}`;
  const phones = isLoopbackUrl(url)
    ? deviceHtml('phone', texts.phone, `<p>${texts.loopback(code(url))}</p>${texts.pairingOffer}`)
    : phonesHtml(texts, url);
  return `<h2>${texts.question}</h2>
<div class="devices">${deviceHtml('computer', texts.desktop, desktop)}\n${phones}</div>`;
}

/** Returns the steps that set the server on a phone, without the last one, which is the sign-in. */
export function phoneSetupHtml(language: PageLanguage, url: string): string {
  const texts = connectTexts(language);
  const steps = { androidSteps: texts.androidSteps.slice(0, -1), iosSteps: texts.iosSteps.slice(0, -1) };
  return `${isLoopbackUrl(url) ? `<p class="hint">${texts.loopback(code(url))}</p>` : ''}
<div class="devices">${phonesHtml({ ...texts, ...steps }, url)}</div>`;
}

/** Returns the changes that offer pairing in the phones' steps. Both arguments are HTML. */
export function withPairing(language: PageLanguage, offer: string, lastStep: string): Partial<ConnectTexts> {
  const { androidSteps, iosSteps } = connectTexts(language);
  return { pairingOffer: offer, androidSteps: androidSteps.with(-1, lastStep), iosSteps: iosSteps.with(-1, lastStep) };
}

function connectTexts(language: PageLanguage): ConnectTexts {
  return language === 'pt-BR' ? BRAZILIAN_PORTUGUESE : ENGLISH;
}

function phonesHtml(texts: ConnectTexts, url: string): string {
  const start = `${urlHtml(texts, url)}\n${isLoopbackUrl(url) ? '' : urlCodeHtml(texts, url)}
<p><strong>${texts.steps}</strong></p>`;
  return `${deviceHtml('android', texts.android, start + stepList(texts.androidSteps) + texts.pairingOffer)}
${deviceHtml('ios', texts.ios, start + stepList(texts.iosSteps) + texts.pairingOffer)}`;
}

function deviceHtml(device: string, title: string, content: string): string {
  return `<details id="device-${device}"><summary>${title}</summary>\n${content}</details>`;
}

/** The page's script shows the button. */
function urlHtml(texts: ConnectTexts, url: string, id?: string): string {
  return `<p class="warning">${texts.signOut}</p>
<p>${texts.intro}</p>
<p${id === undefined ? '' : ` id="${id}"`} class="secret url" translate="no">${escapeHtml(url)}</p>
<p><button type="button" class="second" data-copy="${escapeHtml(url)}" hidden>${texts.copy}</button></p>`;
}

/** Users take any QR code for the one that pairs, so this one appears only on request, below what it is for. */
function urlCodeHtml(texts: ConnectTexts, url: string): string {
  const qrCode = qrCodeByUrl.getOrInsertComputed(url, () => encodeQR(url, 'data-url', { border: 4, scale: 4 }));
  return `<details class="url-code"><summary>${texts.qrSummary}</summary>
<p>${texts.qrHint}</p>
<img src="${qrCode}" alt="${texts.qrCode}"></details>`;
}

function stepList(steps: readonly string[]): string {
  return `<ol>${steps.map((step) => `<li>${step}</li>`).join('')}</ol>`;
}
