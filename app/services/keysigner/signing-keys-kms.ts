/** The AWS KMS signing backend. The private key never leaves KMS, and CloudTrail records every use. */

import { createHash, createPublicKey } from 'node:crypto';
import { type PublishedKey, publishedKey } from '../../domain/browserid/support-document.ts';
import type { Log } from '../../platform/log/log.ts';
import { type SigningKeys, SigningUnavailable } from './signing-keys.ts';

const RETRY_MS = 2000;
const KMS_TIMEOUT_MS = 2000;
const ATTEMPTS_MAX = 2;
/** A key id is a hex prefix of the public key's SHA-256. */
const KID_CHARACTERS = 16;

interface KmsKey {
  readonly arn: string;
  readonly published: PublishedKey;
}

interface KmsSigningKeysOptions {
  readonly region: string;
  /** Key ids or ARNs. The first one signs, and all are published. */
  readonly keyIds: readonly [string, ...string[]];
  readonly log: Log;
}

/** Creates the backend. Signing fails until the public keys have been fetched from KMS. */
export async function openKmsSigningKeys({
  region,
  keyIds,
  log,
}: KmsSigningKeysOptions): Promise<SigningKeys & { close(): void }> {
  const { default: kms } = await import('@aws-sdk/client-kms');
  const { GetPublicKeyCommand, KMSClient, SignCommand } = kms;
  const client = new KMSClient({ region, maxAttempts: ATTEMPTS_MAX });
  const [signingKeyId, ...otherKeyIds] = keyIds;
  let loaded: { signingArn: string; published: readonly [PublishedKey, ...PublishedKey[]] } | undefined;
  let timer: NodeJS.Timeout | undefined;
  let closed = false;

  const fetchKey = async (keyId: string): Promise<KmsKey> => {
    const { PublicKey, KeyId: arn } = await client.send(new GetPublicKeyCommand({ KeyId: keyId }), {
      abortSignal: AbortSignal.timeout(KMS_TIMEOUT_MS),
    });
    if (PublicKey === undefined || arn === undefined) throw new SigningUnavailable('KMS returned no public key');
    const kid = createHash('sha256').update(PublicKey).digest('hex').slice(0, KID_CHARACTERS);
    const key = createPublicKey({ key: Buffer.from(PublicKey), format: 'der', type: 'spki' });
    return { arn, published: publishedKey(kid, key) };
  };
  const loadKeys = async () => {
    try {
      const [signing, ...others] = await Promise.all([fetchKey(signingKeyId), ...otherKeyIds.map(fetchKey)]);
      // Sign by ARN. An alias can be repointed at any time, and the signing key must match the published key.
      loaded = {
        signingArn: signing.arn,
        published: [signing.published, ...others.map(({ published }) => published)],
      };
    } catch (error) {
      log.error({ err: error }, 'KMS did not return the public keys');
      if (!closed) timer = setTimeout(loadKeys, RETRY_MS);
    }
  };
  void loadKeys();

  const requireKeys = () => {
    if (loaded === undefined) throw new SigningUnavailable('KMS has not returned the public keys yet');
    return loaded;
  };
  return {
    kid: () => requireKeys().published[0].kid,
    published: () => requireKeys().published,
    sign: async (input) => {
      const Message = createHash('sha256').update(input).digest();
      const request = {
        KeyId: requireKeys().signingArn,
        Message,
        MessageType: 'DIGEST',
        SigningAlgorithm: 'RSASSA_PKCS1_V1_5_SHA_256',
      } as const;
      try {
        const { Signature } = await client.send(new SignCommand(request), {
          abortSignal: AbortSignal.timeout(KMS_TIMEOUT_MS),
        });
        if (Signature === undefined) throw new SigningUnavailable('KMS returned no signature');
        return Buffer.from(Signature).toString('base64url');
      } catch (cause) {
        throw new SigningUnavailable('KMS signing failed', { cause });
      }
    },
    close: () => {
      closed = true;
      clearTimeout(timer);
      client.destroy();
    },
  };
}
