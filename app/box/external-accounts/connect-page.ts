/** The page that tells the users of an external accounts service how to store their Sync data on this server. */

import { createHash } from 'node:crypto';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Preferences } from '../../platform/firefox/firefox-preferences.ts';
import { type ConnectTexts, connectInstructions } from '../../services/webhead/pages/connect.ts';
import { code } from '../../services/webhead/pages/connect-files.ts';
import { documentHtml } from '../../services/webhead/pages/html.ts';
import { readPages } from '../../services/webhead/pages/pages.ts';
import { type PageLanguage, pageLanguage, pageTexts } from '../../services/webhead/pages/texts.ts';
import { accountsServiceOf, MOZILLA_ACCOUNTS } from '../options/accounts-service.ts';
import { type ExternalAccounts, externalPreferences } from './firefox-preferences.ts';

/** What the steps name, as HTML. */
interface Values {
  readonly preferences: string;
  readonly accountsUrl: string;
  /** The token server's URL without the path that iOS appends. */
  readonly tokenServerUrl: string;
  readonly isMozilla: boolean;
}

/** Phones show their hidden settings only in English, so those names are not translated. */
const TEXTS: Readonly<Record<PageLanguage, (values: Values) => Partial<ConnectTexts>>> = {
  en: ({ preferences, accountsUrl, tokenServerUrl, isMozilla }) => ({
    intro: `You keep your account at ${accountsUrl}, and this server stores your Sync data. Its operator may have to admit you after your first attempt to sync. Firefox needs this URL:`,
    signOut:
      'Signing out of Firefox resets these settings, and the next sign-in sends your data elsewhere without a warning. Repeat the steps before you sign in again. On a computer, only AutoConfig keeps the settings through a sign-out.',
    desktopSteps: [
      'If Firefox is signed in, sync once more, so that it has all your data.',
      `Open <code>about:config</code>, and set or create: ${preferences}`,
      'Restart Firefox, and choose <em>Sync now</em>. Sign in if Firefox asks.',
    ],
    androidSteps: [
      'Sign out. In Settings, <em>About Firefox</em>, tap the logo five times.',
      `Go back, open <em>Sync Debug</em>, and enter the URL as <em>Custom Sync server</em>. ${isMozilla ? 'Leave the account server empty' : `Enter ${accountsUrl} as the account server`}.`,
      'Stop Firefox, open it again, and sign in.',
    ],
    iosSteps: [
      'Sign out. In Settings, tap the version of Firefox five times.',
      `Open <em>Advanced Sync Settings</em>, and turn on both switches. Enter ${tokenServerUrl} as the token server, and ${accountsUrl} as the content server.`,
      'Close Firefox, open it again, and sign in.',
    ],
  }),
  'pt-BR': ({ preferences, accountsUrl, tokenServerUrl, isMozilla }) => ({
    intro: `Você mantém sua conta em ${accountsUrl}, e este servidor guarda seus dados do Sync. O operador talvez precise autorizar você depois da primeira tentativa de sincronizar. O Firefox precisa desta URL:`,
    signOut:
      'Sair da conta no Firefox redefine estas configurações, e a próxima entrada envia seus dados para outro lugar sem aviso. Repita os passos antes de entrar de novo. No computador, só o AutoConfig mantém as configurações quando você sai.',
    desktopSteps: [
      'Se o Firefox estiver conectado, sincronize mais uma vez, para que ele tenha todos os seus dados.',
      `Abra <code>about:config</code> e defina ou crie: ${preferences}`,
      'Reinicie o Firefox e escolha <em>Sincronizar agora</em>. Entre se o Firefox pedir.',
    ],
    androidSteps: [
      'Saia da conta. Em Configurações, <em>Sobre o Firefox</em>, toque cinco vezes no logotipo.',
      `Volte, abra <em>Sync Debug</em> e informe a URL em <em>Custom Sync server</em>. ${isMozilla ? 'Deixe o servidor de contas vazio' : `Informe ${accountsUrl} como servidor de contas`}.`,
      'Encerre o Firefox, abra-o de novo e entre.',
    ],
    iosSteps: [
      'Saia da conta. Em Configurações, toque cinco vezes na versão do Firefox.',
      `Abra <em>Advanced Sync Settings</em> e ative as duas opções. Informe ${tokenServerUrl} como <em>token server</em> e ${accountsUrl} como <em>content server</em>.`,
      'Feche o Firefox, abra-o de novo e entre.',
    ],
  }),
};

/** @returns the handler of the page, which has no script and includes its style sheet */
export async function createConnectPage(
  externalAccounts: ExternalAccounts,
  pagesFolder: string,
): Promise<(request: FastifyRequest, reply: FastifyReply) => FastifyReply> {
  const style = (await readPages(pagesFolder)).style.content;
  const styleHash = createHash('sha256').update(style).digest('base64');
  const policy = `default-src 'none'; style-src 'sha256-${styleHash}'; img-src data:; base-uri 'none'; frame-ancestors 'none'`;
  return (request, reply) => {
    const language = pageLanguage(request.headers['accept-language']);
    return reply
      .type('text/html; charset=utf-8')
      .headers({ 'content-security-policy': policy, 'content-language': language, 'cache-control': 'no-store' })
      .send(pageHtml(externalAccounts, language, style));
  };
}

function pageHtml(externalAccounts: ExternalAccounts, language: PageLanguage, style: string): string {
  const { accounts, tokensUrl } = externalAccounts;
  const isMozilla = accounts === MOZILLA_ACCOUNTS;
  const preferences = externalPreferences(externalAccounts);
  const changes = TEXTS[language]({
    preferences: preferenceList(preferences),
    accountsUrl: code(accountsServiceOf(accounts).issuer),
    tokenServerUrl: code(tokensUrl.replace(/\/1\.0\/sync\/1\.5$/, '')),
    isMozilla,
  });
  const title = pageTexts(language).connect;
  const main = `<h1>${title}</h1>\n${connectInstructions(language, tokensUrl, { ...changes, allowHttp: '' }, preferences)}`;
  return documentHtml({ language, title, publicUrl: tokensUrl, head: `<style>${style}</style>`, main });
}

function preferenceList(preferences: Preferences): string {
  const items = Object.entries(preferences).map(([name, value]) => `<li>${code(name)} = ${code(String(value))}</li>`);
  return `<ul>${items.join('')}</ul>`;
}
