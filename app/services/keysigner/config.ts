/** The configuration schema of the keysigner, the service that signs certificates and access tokens. */

import * as z from 'zod';
import { DAY_MS } from '../../platform/durations.ts';
import { createIssueReporter, type Environment, readConfig } from '../../platform/settings/config.ts';
import { checkTlsFiles, serviceSettings } from '../../platform/settings/service-settings.ts';
import {
  flag,
  httpUrl,
  integerFrom,
  oneOf,
  regionName,
  secretReference,
} from '../../platform/settings/setting-types.ts';

const KMS_KEYS_MAX = 4;

const kmsKeyIds = z
  .string()
  .transform((text) => text.split(','))
  .refine((ids) => ids.length <= KMS_KEYS_MAX && ids.every((id) => /^[\w/:.-]{1,256}$/.test(id)), {
    error: `up to ${KMS_KEYS_MAX} comma-separated key ids or ARNs, with the signing key first`,
  });

const EXPECTED_DOMAIN = 'the normalized host of the public URL, including any non-default port';

/**
 * Whether the text is a normalized URL `host`. Relying services compare the certificate's issuer with exactly that
 * form.
 */
function isHost(text: string): boolean {
  return ['https', 'http'].some((scheme) => URL.parse(`${scheme}://${text}`)?.host === text);
}

/** The CDK app renders settings from this schema, so a template cannot omit a setting or add an unknown one. */
export const KEYSIGNER_SETTINGS = z
  .strictObject({
    ...serviceSettings('KEYSIGNER'),
    KEYSIGNER_URL: httpUrl.describe(
      'URL that callers use for the keysigners; request signatures cover its host and port',
    ),
    KEYSIGNER_DOMAIN: z
      .string({ error: EXPECTED_DOMAIN })
      .max(255)
      .refine(isHost, { error: EXPECTED_DOMAIN })
      .describe('issuer of certificates, and the domain of the users that they name'),
    KEYSIGNER_ISSUER: httpUrl.describe('public URL of the accounts service, used as the issuer of access tokens'),
    KEYSIGNER_BACKEND: oneOf('memory', 'kms')
      .default('memory')
      .describe('where the certificate signing key is held; memory has no AWS dependency'),
    KEYSIGNER_KEY_SET_SECRET: secretReference.optional().describe('certificate key set for the memory backend'),
    KEYSIGNER_KMS_KEY_IDS: kmsKeyIds.optional().describe('certificate keys for the kms backend'),
    KEYSIGNER_KMS_REGION: regionName.optional().describe('region of those keys'),
    KEYSIGNER_TOKEN_KEY_SET_SECRET: secretReference.describe(
      'key set that signs access tokens; held in memory with either backend',
    ),
    KEYSIGNER_WEBHEAD_SECRET: secretReference.describe('secret shared with the webheads'),
    KEYSIGNER_DURATION_MS_MAX: integerFrom(1, DAY_MS).default(DAY_MS).describe('maximum certificate lifetime'),
    KEYSIGNER_FUTURE_TIMES: flag
      .optional()
      .describe('sign account timestamps more than a day ahead, with which a compromised webhead could lock users out'),
    KEYSIGNER_SIGNATURES_PER_MINUTE_PER_UID: integerFrom(1, 1_000_000)
      .default(120)
      .describe("rate limit per account; should exceed what one user's devices need"),
    KEYSIGNER_SIGNATURES_PER_MINUTE_PER_CALLER: integerFrom(1, 100_000_000)
      .default(60_000)
      .describe('rate limit per caller, which bounds the abuse of a stolen webhead secret'),
    KEYSIGNER_SIGNATURES_MAX: integerFrom(1, 10_000)
      .default(256)
      .describe('maximum concurrent signatures; further requests get 503'),
  })
  .check((payload) => {
    const { value } = payload;
    const reportIssue = createIssueReporter(payload);
    if (value.KEYSIGNER_BACKEND === 'memory') {
      if (value.KEYSIGNER_KEY_SET_SECRET === undefined)
        reportIssue('KEYSIGNER_KEY_SET_SECRET', 'is required by the memory backend');
    } else {
      if (value.KEYSIGNER_KMS_KEY_IDS === undefined)
        reportIssue('KEYSIGNER_KMS_KEY_IDS', 'is required by the kms backend');
      if (value.KEYSIGNER_KMS_REGION === undefined)
        reportIssue('KEYSIGNER_KMS_REGION', 'is required by the kms backend');
    }
    checkTlsFiles('KEYSIGNER', value, reportIssue);
  });

export type KeysignerConfig = Readonly<z.infer<typeof KEYSIGNER_SETTINGS>>;

/**
 * Reads the KEYSIGNER_* environment variables.
 * @throws a single ConfigError that lists every invalid variable.
 */
export function readKeysignerConfig(environment: Environment): KeysignerConfig {
  return readConfig('KEYSIGNER_', KEYSIGNER_SETTINGS, environment);
}
