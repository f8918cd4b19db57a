/** The dependencies of the routes in the webhead, the public HTTP service. */

import type { AccountWriter } from '../../dbwriter-protocol/table.ts';
import type { VerifierVersion } from '../../domain/accounts/verifier.ts';
import type { OAuthClients } from '../../domain/oauth/clients.ts';
import type { Log } from '../../platform/log/log.ts';
import type { AccountReader } from '../../storage/ports.ts';
import type { KeysignerClient } from '../keysigner/client.ts';
import type { AccessTokens } from './access-tokens.ts';
import type { Limiter } from './limiter.ts';
import type { PairingMailboxes } from './pairing-mailboxes.ts';
import type { Push } from './push.ts';
import type { SessionToucher } from './session-toucher.ts';
import type { Stretcher } from './stretcher/client.ts';

export interface WebheadService {
  readonly reader: AccountReader;
  readonly writer: AccountWriter;
  readonly keysigner: KeysignerClient;
  /** The client for the password hashing process. */
  readonly stretcher: Stretcher;
  readonly limiter: Limiter;
  readonly push: Push;
  /** Updates each session's last access time. */
  readonly toucher: SessionToucher;
  /** Undefined if pairing is off. */
  readonly pairingMailboxes: PairingMailboxes | undefined;
  readonly publicUrl: string;
  /** The token server's public URL, if there is one. */
  readonly tokensUrl: string | undefined;
  readonly clients: OAuthClients;
  readonly accessTokens: AccessTokens;
  /** The base URL of the pages that emails link to. */
  readonly contentUrl: string;
  readonly redirectDomain: string;
  /** Enables test-only features. */
  readonly development: boolean;
  /** The hashing scheme for new passwords. */
  readonly verifierVersion: VerifierVersion;
  readonly sessionIdleMs: number;
  readonly now: () => number;
  readonly random: (bytes: number) => Buffer;
  readonly log: Log;
}
