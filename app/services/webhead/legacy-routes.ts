/** Routes outside the JSON API: documents for relying services, redirects to the pages, and retired routes. */

import type { FastifyInstance } from 'fastify';
import { serviceError } from '../../domain/accounts/service-errors.ts';
import { supportDocument } from '../../domain/browserid/support-document.ts';
import { pathPrefixOf, rootAndPrefix } from '../../platform/http/path-prefix.ts';
import type { WebheadService } from './service.ts';

const CACHE_CONTROL = 'max-age=10, must-revalidate, public';
const CONTENT_SECURITY_POLICY = "default-src 'none'; frame-ancestors 'none'";

/** Placeholders that old relying services still fetch. Browsers now use their own sign-in dialogs. */
const PROVISIONING_PAGES = { 'sign_in.html': 'Sign in', 'provision.html': 'Provisioning' } as const;

export function registerLegacyRoutes(app: FastifyInstance, { keysigner, contentUrl, publicUrl }: WebheadService): void {
  for (const root of rootAndPrefix(publicUrl)) registerBrowserIdDocuments(app, { root, keysigner });
  const prefix = pathPrefixOf(publicUrl);
  // A header takes only ASCII.
  const encodedContentUrl = new URL(contentUrl).origin + pathPrefixOf(contentUrl);
  for (const path of ['/v1/verify_email', '/v1/complete_reset_password', '/v1/complete_unlock_account']) {
    app.get(prefix + path, async (request, reply) =>
      reply.redirect(encodedContentUrl + request.url.slice(prefix.length), 302),
    );
  }
  app.all(`${prefix}/v0/*`, async () => {
    throw serviceError('ENDPOINT_RETIRED');
  });
}

function registerBrowserIdDocuments(
  app: FastifyInstance,
  { root, keysigner }: Pick<WebheadService, 'keysigner'> & { readonly root: string },
): void {
  for (const path of ['/.well-known/browserid', '/.well-known/public-keys']) {
    app.get(root + path, async (_request, reply) => {
      const document = supportDocument((await keysigner.publishedKeys()).keys);
      return reply
        .header('cache-control', CACHE_CONTROL)
        .send(path.endsWith('browserid') ? document : { keys: document['keys'] });
    });
  }
  for (const [page, title] of Object.entries(PROVISIONING_PAGES)) {
    app.get(`${root}/.well-known/browserid/${page}`, async (_request, reply) =>
      reply
        .type('text/html; charset=utf-8')
        .header('content-security-policy', CONTENT_SECURITY_POLICY)
        .send(
          `<!doctype html>\n<html lang="en"><meta charset="utf-8"><title>${title}</title><p>Your browser signs you in by itself.</p></html>\n`,
        ),
    );
  }
}
