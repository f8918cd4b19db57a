/** Tests Sync key derivation against a vector that Firefox has accepted, and the key's encryption for the browser. */

import { expect, test } from '@jest/globals';
import { compactDecrypt, exportJWK, generateKeyPair, importJWK } from 'jose';
import { deriveSyncKey, encryptForBrowser } from '../../../app/client/scoped-keys.ts';

const KEY = {
  kty: 'oct',
  scope: 'https://identity.mozilla.com/apps/oldsync',
  k: 'DW_ll5GwX6SJ5GPqJVAuMUP2t6kDqhUulc2cbt26xbTcaKGQl-9l29FHAQ7kUiJETma4s9fIpEHrt909zgFang',
  kid: '1510726317123-IqQv4onc7VcVE1kTQkyyOw',
} as const;
const BROWSER = {
  kty: 'EC',
  crv: 'P-256',
  x: 't_uDiS_UH7El1x2QGwZ9h2xxI1Tr_My_TqQ20I1RtwI',
  y: 'OoKq5bX8NZiw-nzrgdu1YxJHw8u5DL75oI54ghFBDGw',
};
const encode = (value: unknown) => Buffer.from(JSON.stringify(value)).toString('base64url');

test('derives the same key and key id as Firefox', () => {
  const kB = 'eaf9570b7219a4187d3d6bf3cec2770c2e0719b7cc0dfbb38243d6f1881675e9';
  const keysChangedAt = 1_510_726_317_123;
  expect(deriveSyncKey({ kB, keysChangedAt })).toEqual(KEY);
  const scope = 'https://identity.thunderbird.net/apps/sync';
  expect(deriveSyncKey({ kB, keysChangedAt, scope })).toEqual({ ...KEY, scope });
});

test('only the requesting browser can decrypt the key', async () => {
  // Browsers send extra fields that would make the key import fail.
  const keysJwk = encode({ ...BROWSER, ext: true, key_ops: ['deriveKey'] });
  const jwe = await encryptForBrowser([KEY], keysJwk);
  expect(jwe.length).toBeLessThan(1024);
  const own = await importJWK({ ...BROWSER, d: 'i-TnTGFLfxaHnnm1E70X7IOhJq5UGMnSZ_owlsIAOmg' }, 'ECDH-ES');
  const { plaintext, protectedHeader } = await compactDecrypt(jwe, own);
  expect(JSON.parse(new TextDecoder().decode(plaintext))).toEqual({ [KEY.scope]: KEY });
  expect(Object.keys(protectedHeader).sort()).toEqual(['alg', 'enc', 'epk']);
  const other = await generateKeyPair('ECDH-ES', { crv: 'P-256' });
  await expect(compactDecrypt(jwe, other.privateKey)).rejects.toThrow('decryption');
  expect((await exportJWK(other.publicKey)).crv).toBe('P-256');
});
