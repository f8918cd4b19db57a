/** Serves the HTML pages and their static assets. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import * as z from 'zod';
import { pathPrefixOf, rootAndPrefix, rootPaths } from '../../../platform/http/path-prefix.ts';
import { readReleaseVersion, versionText } from '../../../platform/version.ts';
import { type PageName, pageHtml } from './html.ts';
import { PASSWORD_HISTORY_PAGE_PATH } from './password-history-html.ts';
import { pageLanguage } from './texts.ts';

const IMMUTABLE_CACHE_CONTROL = 'public, max-age=31536000, immutable';

/** Blocks cross-origin resources, inline code, framing and native form submission. The QR code is a data URL. */
const CONTENT_SECURITY_POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; form-action 'none'; base-uri 'none'; frame-ancestors 'none'";

/** Maps paths under `/pages` to page names, which the browser script also uses. */
const PAGES = {
  '/': 'account',
  '/connect': 'connect',
  '/reset_password': 'forgot',
  '/v1/verify_email': 'verify',
  '/v1/complete_reset_password': 'reset',
  '/v1/complete_unlock_account': 'unlock',
} as const;

/**
 * Paths that are hard-coded in Firefox. All serve the account page, whose script picks the flow from the query string.
 */
const ACCOUNT_PATHS = [
  '/authorization',
  '/oauth',
  '/oauth/*',
  '/signin',
  '/signup',
  '/settings',
  '/settings/*',
  '/pair/*',
  '/post_verify/*',
];

/** The keys of `manifest.json`, whose values are the names of the built files, and the type of each file. */
const ASSET_TYPES = {
  script: 'text/javascript',
  pairingScript: 'text/javascript',
  historyScript: 'text/javascript',
  style: 'text/css',
  historyStyle: 'text/css',
  passwords: 'text/plain',
};
type AssetKey = keyof typeof ASSET_TYPES;
const ASSET_KEYS = Object.keys(ASSET_TYPES) as AssetKey[];

/** The pages that load other files than `script` and `style`. */
const OWN_ASSETS: Partial<Record<PageName, { readonly script: AssetKey; readonly style?: AssetKey }>> = {
  'pair-computer': { script: 'pairingScript' },
  'pair-phone': { script: 'pairingScript' },
  'password-history': { script: 'historyScript', style: 'historyStyle' },
};

type BuiltPages = Readonly<Record<AssetKey, { readonly name: string; readonly content: string }>>;

const manifest = z.object(Object.fromEntries(ASSET_KEYS.map((key) => [key, z.string()])));

/** Reads the built files. Rejects if they are missing. */
export async function readPages(folder: string): Promise<BuiltPages> {
  const names = manifest.parse(JSON.parse(await readFile(join(folder, 'manifest.json'), 'utf8')));
  const read = async ([key, name]: [string, string]) => [
    key,
    { name, content: await readFile(join(folder, name), 'utf8') },
  ];
  return Object.fromEntries(await Promise.all(Object.entries(names).map(read)));
}

interface PagesOptions {
  readonly pages: BuiltPages;
  readonly publicUrl: string;
  readonly redirectDomain: string;
  /** @default true */
  readonly hasMail?: boolean;
  /** @default true */
  readonly hasSignUp?: boolean;
  /** @default true */
  readonly canChangeEmail?: boolean;
  /** @default false */
  readonly hasPairing?: boolean;
  /** How long the password history keeps a version. @default 0, which serves no page for it */
  readonly passwordHistoryDays?: number | undefined;
}

/** Registers the pages at the paths that browsers expect, and their assets under `/pages`. */
export function registerPages(app: FastifyInstance, options: PagesOptions): void {
  const { pages, publicUrl, redirectDomain, hasPairing = false, passwordHistoryDays = 0 } = options;
  const { hasMail = true, hasSignUp = true, canChangeEmail = true } = options;
  const prefix = pathPrefixOf(publicUrl);
  const base = `${prefix}/pages`;
  registerAssets(app, { base, pages });
  const pageHandler = (page: PageName) => async (request: FastifyRequest, reply: FastifyReply) => {
    const language = pageLanguage(request.headers['accept-language']);
    const { script = 'script', style = 'style' } = OWN_ASSETS[page] ?? {};
    const files = { script: pages[script].name, style: pages[style].name, passwords: pages.passwords.name };
    const features = { hasMail, hasSignUp, canChangeEmail, hasPairing, passwordHistoryDays };
    const html = pageHtml({ page, language, publicUrl, redirectDomain, base, ...features, ...files });
    return reply
      .type('text/html; charset=utf-8')
      .headers({
        'content-security-policy': CONTENT_SECURITY_POLICY,
        'cross-origin-opener-policy': 'same-origin',
        'referrer-policy': 'no-referrer',
        'content-language': language,
        'cache-control': 'no-store',
        vary: 'origin, accept, accept-language',
      })
      .send(html);
  };
  const accountHandler = pageHandler('account');
  const roots = rootPaths(prefix);
  for (const root of roots)
    app.get(root, async (request, reply) =>
      request.headers.accept?.includes('text/html') === true
        ? accountHandler(request, reply)
        : reply
            .type('application/json; charset=utf-8')
            .header('vary', 'origin, accept')
            .send(versionText(readReleaseVersion())),
    );
  // Firefox resolves these pages relative to the public URL. With `https://host/accounts`, it requests `/settings`
  // instead of `/accounts/settings`, so serve both.
  const withRoots = (paths: readonly string[]) =>
    new Set(
      rootAndPrefix(publicUrl)
        .flatMap((root) => paths.map((path) => root + path))
        .filter((path) => !roots.has(path)),
    );
  for (const path of withRoots(ACCOUNT_PATHS)) app.get(path, accountHandler);
  for (const path of withRoots(['/connect_another_device'])) app.get(path, pageHandler('connect'));
  for (const path of withRoots(['/pair'])) app.get(path, pageHandler(hasPairing ? 'pair-computer' : 'connect'));
  // A phone opens this path after a scan. Without pairing, it gets the sign-in form.
  if (hasPairing) for (const path of withRoots(['/pair/supp'])) app.get(path, pageHandler('pair-phone'));
  app.get(base, async (_request, reply) => reply.redirect(`${base}/`, 302));
  for (const [path, page] of Object.entries(PAGES)) app.get(base + path, pageHandler(page));
  if (passwordHistoryDays > 0) app.get(base + PASSWORD_HISTORY_PAGE_PATH, pageHandler('password-history'));
}

function registerAssets(app: FastifyInstance, { base, pages }: { base: string; pages: BuiltPages }): void {
  const assets = [
    ...ASSET_KEYS.map((key) => ({ ...pages[key], type: `${ASSET_TYPES[key]}; charset=utf-8` })),
    { name: 'avatar.svg', content: AVATAR, type: 'image/svg+xml' },
  ];
  for (const { name, content, type } of assets) {
    const gzipped = gzipSync(content, { level: 9 });
    app.get(`${base}/assets/${name}`, async (request, reply) => {
      reply.type(type).headers({ 'cache-control': IMMUTABLE_CACHE_CONTROL, vary: 'accept-encoding' });
      return request.headers['accept-encoding']?.includes('gzip') === true
        ? reply.header('content-encoding', 'gzip').send(gzipped)
        : reply.send(content);
    });
  }
}

/** The default avatar. Custom avatars are not supported. */
const AVATAR = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 96 96"><rect width="96" height="96" fill="#5b6ee1"/><circle cx="48" cy="37" r="17" fill="#fff"/><path d="M14 96a34 34 0 0 1 68 0z" fill="#fff"/></svg>`;
