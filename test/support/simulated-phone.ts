/** A phone for pairing tests: Chromium shows its pages, and this file does what Firefox for Android or iOS would. */

import { createDecipheriv } from 'node:crypto';
import { compactDecrypt } from 'jose';
import type { BrowserContext, Page } from 'playwright-core';
import { decodeQR } from 'qr/decode.js';
import { SESSION_SCOPE, SYNC_SCOPE } from '../../app/domain/oauth/scopes.ts';
import { until } from '../../tools/waiting.ts';
import { simulateFirefox } from './simulated-firefox.ts';
import { callStorageNode } from './storage-node.ts';
import { requestStorageToken } from './sync-requests.ts';

export type SimulatedPhone = Awaited<ReturnType<typeof simulatePhone>>;

/** @param accountsUrl the phone's hidden server setting */
export async function simulatePhone(context: BrowserContext, accountsUrl: string, kind: 'android' | 'ios' = 'android') {
  const firefox = await simulateFirefox(context, kind);
  const page = await context.newPage();
  const query = new URLSearchParams(firefox.query);
  query.delete('response_type');
  query.set('scope', `profile ${SYNC_SCOPE} ${SESSION_SCOPE}`);
  const logins = () => firefox.told.filter(({ command }) => command === 'fxaccounts:oauth_login');

  return {
    firefox,
    page,
    /** The OAuth parameters. A test can change them before the scan. */
    query,
    logins,
    /** Opens the page for a scanned URL. Like Firefox, it compares only the host, and drops a path prefix. */
    open: async (scannedUrl: string) => {
      const { hostname, hash } = new URL(scannedUrl);
      const url = new URL(`pair/supp?${query}${hash}`, accountsUrl);
      if (hostname !== url.hostname) throw new Error(`the code is for ${hostname}, not for ${url.hostname}`);
      await page.goto(url.href);
    },
    /** Confirms the account. @returns the number that the page shows */
    confirm: async () => {
      await page.locator('#confirm-account').click();
      await page.locator('#phone-number').waitFor();
      return page.locator('#pair-number').innerText();
    },
    /** Waits for the page's code, and redeems it. */
    redeem: async () => {
      await until('the page has sent the code', () => logins().length > 0);
      const body = {
        client_id: query.get('client_id'),
        code: logins()[0]?.data['code'],
        code_verifier: firefox.verifier,
      };
      const response = await fetch(`${accountsUrl}/v1/oauth/token`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(body),
      });
      if (!response.ok) throw new Error(`the code was rejected: ${await response.text()}`);
      const tokens = (await response.json()) as Record<
        `${'access' | 'refresh' | 'session'}_token` | 'keys_jwe' | 'scope',
        string
      >;
      const { plaintext } = await compactDecrypt(tokens.keys_jwe, firefox.privateKey);
      return {
        ...tokens,
        key: JSON.parse(Buffer.from(plaintext).toString())[SYNC_SCOPE] as { k: string; kid: string },
      };
    },
  };
}

/** Decodes the QR code in a screenshot. @param camera any page, which converts the PNG to pixels */
export async function scanScreenshot(camera: Page, png: Uint8Array): Promise<string> {
  const { pixels, ...size } = await camera.evaluate(async (base64) => {
    const bitmap = await createImageBitmap(new Blob([Uint8Array.from(atob(base64), (byte) => byte.charCodeAt(0))]));
    const { width, height } = bitmap;
    const canvas = new OffscreenCanvas(width, height).getContext('2d');
    canvas?.drawImage(bitmap, 0, 0);
    return { width, height, pixels: new Uint8Array(canvas?.getImageData(0, 0, width, height).data ?? []) };
  }, Buffer.from(png).toString('base64'));
  return decodeQR({ ...size, data: pixels });
}

/** Downloads and decrypts the bookmarks with a paired phone's token and key. */
export async function readBookmarks(
  tokensUrl: string,
  { access_token: accessToken, key }: Awaited<ReturnType<SimulatedPhone['redeem']>>,
): Promise<readonly Record<string, unknown>[]> {
  const { body: token } = await requestStorageToken(tokensUrl, accessToken, key.kid);
  const download = async (collection: string, encryptionKey: Buffer) => {
    const { body } = await callStorageNode(token, { path: `/storage/${collection}?full=1` });
    return (body as unknown as { payload: string }[]).map(({ payload }) => {
      const { IV, ciphertext } = JSON.parse(payload);
      const decipher = createDecipheriv('aes-256-cbc', encryptionKey, Buffer.from(IV, 'base64'));
      return JSON.parse(Buffer.concat([decipher.update(ciphertext, 'base64'), decipher.final()]).toString());
    });
  };
  const [keys] = await download('crypto', Buffer.from(key.k, 'base64url').subarray(0, 32));
  return download('bookmarks', Buffer.from(keys.default[0], 'base64'));
}
