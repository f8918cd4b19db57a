/** Shared schemas for request fields, used for validation, types and the OpenAPI document. */

import * as z from 'zod';
import { isEmailAddress, isNewEmailAddress } from '../../domain/accounts/email-address.ts';
import { isRedirectUrl } from '../../domain/accounts/redirect-url.ts';
import { userKeyed } from '../../platform/settings/user-keyed.ts';
import { missingParameter } from './route.ts';

const HEX = /^(?:[a-fA-F0-9]{2})+$/;
const BASE64URL = /^[A-Za-z0-9_-]+$/;
const PUSH_URL_CHARACTERS_MAX = 255;
const REDIRECT_CHARACTERS_MAX = 512;

/** A hex string of an exact length, normalized to lowercase. */
export const hex = (characters: number) =>
  z
    .string()
    .length(characters)
    .regex(HEX)
    .transform((value) => value.toLowerCase());

/** A base64url string of an exact length. */
export const base64url = (characters: number) => z.string().length(characters).regex(BASE64URL);

export const emailAddress = z.string().max(255).refine(isEmailAddress, { error: 'an e-mail address' });

/** The address of a new account, or an account's new address. */
export const newEmailAddress = emailAddress.pipe(
  z.string().refine(isNewEmailAddress, { error: 'an address without quotes or punctuation' }),
);

export const service = z
  .string()
  .max(16)
  .regex(/^[a-zA-Z0-9-]*$/);
const resume = z.string().max(2048);
export const reason = z.string().max(16);

/** A redirect target on the configured domain or one of its subdomains. */
const redirectTo = (redirectDomain: string) =>
  z
    .string()
    .max(REDIRECT_CHARACTERS_MAX)
    .refine((value) => isRedirectUrl(value, redirectDomain), { error: `an http or https URL of ${redirectDomain}` });

/** Parameters that are passed through an emailed link to its page. */
export const mailFields = (redirectDomain: string) => ({
  service: service.optional(),
  redirectTo: redirectTo(redirectDomain).optional(),
  resume: resume.optional(),
});

/** Clients may also send `service` in the query. The body takes precedence. */
export const serviceQuery = z.object({ service: service.optional() });

/** In a query, only `keys=true` requests keys. */
export const keysQuery = z
  .string()
  .optional()
  .transform((value) => value === 'true');

/**
 * Declares fields of unsupported protocol features. Ignoring such a field would change the meaning of the request, so
 * the request is rejected. The error names the field, which lets the client fall back to the basic protocol.
 */
export const unsupported = <const Name extends string>(...names: readonly Name[]) =>
  Object.fromEntries(names.map((name) => [name, z.never().optional()])) as Record<Name, z.ZodOptional<z.ZodNever>>;

/** The fields of key stretching v2, which uses a separate salt and wraps kB twice. */
export const KEY_STRETCHING_V2_FIELDS = ['authPWVersion2', 'wrapKbVersion2', 'clientSalt'] as const;

/** A duration in ms. Old clients send it as a string. */
export const duration = (max: number) =>
  z.union([
    z.int().min(0).max(max),
    z
      .string()
      .regex(/^\d{1,8}$/)
      .transform(Number)
      .pipe(z.int().min(0).max(max)),
  ]);

const pushCallback = (allowHttp: boolean) =>
  z
    .string()
    .max(PUSH_URL_CHARACTERS_MAX)
    .refine((value) => value === '' || isPushUrl(value, allowHttp), { error: 'an https URL, or nothing' });

function isPushUrl(value: string, allowHttp: boolean): boolean {
  const url = URL.parse(value);
  return (
    url !== null &&
    (url.protocol === 'https:' || (allowHttp && url.protocol === 'http:')) &&
    url.username === '' &&
    url.password === ''
  );
}

/** Either 32 bytes in hex (legacy) or a P-256 point in base64url. An empty string clears the key. */
const pushPublicKey = z
  .string()
  .max(88)
  .refine((value) => value === '' || BASE64URL.test(value), { error: 'hex or base64url, or nothing' });
const pushAuthKey = z
  .string()
  .max(24)
  .refine((value) => value === '' || BASE64URL.test(value), { error: 'base64url, or nothing' });

const OLD_PUSH_KEY = /^[a-fA-F0-9]{64}$/;

/** The device fields that a client may set. */
export const deviceFields = (allowHttpPush: boolean) => ({
  name: z.string().min(1).max(255),
  type: z.string().min(1).max(16),
  pushCallback: pushCallback(allowHttpPush),
  pushPublicKey,
  pushAuthKey,
  capabilities: z.array(z.string().max(64)).max(32),
  availableCommands: userKeyed(z.string().max(100), z.string().max(2048)).refine(
    (value) => JSON.stringify(value).length <= 4096,
    {
      error: 'at most 4096 characters as JSON',
    },
  ),
});

/** @throws ServiceError that names the missing push key, if only one is set. A legacy public key needs no auth key. */
export function requirePushKeyPair(device: {
  pushPublicKey?: string | undefined;
  pushAuthKey?: string | undefined;
}): void {
  const { pushPublicKey: publicKey = '', pushAuthKey: authKey = '' } = device;
  if (publicKey === '' && authKey !== '') throw missingParameter('pushPublicKey');
  if (publicKey !== '' && authKey === '' && !OLD_PUSH_KEY.test(publicKey)) throw missingParameter('pushAuthKey');
}
