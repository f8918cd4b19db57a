/** Does to a restored account what the journal says of it. In any order, and any number of times, that gives the same. */

import { type CredentialSteps, endCredentials } from '../../../app/storage/end-credentials.ts';
import type { JournalEntry } from '../../../app/storage/journal/entries.ts';
import type { AccountStore } from '../../../app/storage/ports.ts';
import { FORCED_RESET_SALT } from '../../../app/storage/records.ts';

interface ReplayParts {
  readonly store: CredentialSteps &
    Pick<AccountStore, 'sealedAccountByUid' | 'deleteAccount' | 'markVerified' | 'setPassword'>;
  readonly accountsHost: string;
  readonly now: () => number;
}

export type Replayed = 'deleted' | 'verified' | 'mustReset';

/** @returns what it changed; undefined when the backup had that, or not the account. @throws StoreUnavailable */
export async function replayEntry(
  entry: JournalEntry,
  { store, accountsHost, now }: ReplayParts,
): Promise<Replayed | undefined> {
  if (entry.kind === 'heartbeat') return undefined;
  const details: Record<string, number> = 'generation' in entry ? { generation: entry.generation } : {};
  // Certificates and access tokens from before are still out there.
  await endCredentials(store, { ...entry, details }, accountsHost);
  const account = await store.sealedAccountByUid(entry.uid, { clientAddress: 'operator' });
  if (account === undefined) return undefined;
  const events = [] as const;
  switch (entry.kind) {
    case 'delete': {
      // Attached services may not have heard of the last ones before the ring was closed, and would keep these people's data.
      const told = [{ kind: 'delete', uid: entry.uid, at: entry.at, details }] as const;
      // From now: its row has to outlive a backup that was taken during the restore.
      const deleted = await store.deleteAccount(account, { deadAt: now(), onlyUnverified: false, events: told });
      return deleted === 'deleted' ? deleted : undefined;
    }
    case 'verified':
      // Else any stranger could sign up with its address, and so end it.
      if (account.verified) return undefined;
      return (await store.markVerified(account, { unlock: false, events })) === 'verified' ? 'verified' : undefined;
    case 'reset':
    case 'passwordChange': {
      const { generation, keysChangedAt, verifierVersion, sealedSecrets, authSalt } = account;
      if (generation >= entry.generation || authSalt === FORCED_RESET_SALT) return undefined;
      // The generation stays, since the keys are sealed with it. Nothing is signed for the account until a reset gives it a new one, by the clock.
      const password = { generation, keysChangedAt, verifierVersion, sealedSecrets, authSalt: FORCED_RESET_SALT };
      return (await store.setPassword(account, { seenGeneration: generation, password, events })) === 'set'
        ? 'mustReset'
        : undefined;
    }
  }
}
