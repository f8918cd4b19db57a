/** Types for the six emails that the service sends. `render.ts` turns them into messages. */

import type { Hex } from '../domain/accounts/hex.ts';

/** The client's preferred language, and query parameters for the email's link. */
export interface MailContext {
  readonly acceptLanguage?: string | undefined;
  readonly service?: string | undefined;
  readonly redirectTo?: string | undefined;
  readonly resume?: string | undefined;
}

export type Mail = { readonly to: string; readonly context: MailContext } & (
  | { readonly kind: 'verify-email'; readonly uid: Hex; readonly code: Hex }
  | { readonly kind: 'email-verified' }
  | { readonly kind: 'reset-password'; readonly token: Hex; readonly code: Hex }
  | { readonly kind: 'password-reset' }
  | { readonly kind: 'password-changed' }
  | { readonly kind: 'unlock-account'; readonly uid: Hex; readonly code: Hex }
);
