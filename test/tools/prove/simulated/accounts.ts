/** Accounts in the simulated store: one row per email, updated atomically and replicated to each region with a lag. */

import type { SealedAccountRecord } from '../../../../app/storage/records.ts';
import type { TestbedStore } from '../../../../tools/prove/workload/testbed.ts';
import type { Claim, View, Wire } from './wire.ts';

type AccountOperations = Pick<
  TestbedStore,
  'sealedAccountByEmail' | 'sealedAccountByUid' | 'createAccount' | 'markVerified' | 'setPassword' | 'deleteAccount'
>;

export interface SimulatedAccounts {
  stepsIn(view: View): AccountOperations;
  /** Returns a token's account from the region's view, or from the global state if the view is stale. */
  accountOf(view: View, token: { uid: string; generation: number }): SealedAccountRecord | undefined;
}

export function simulateAccounts(wire: Wire): SimulatedAccounts {
  const { has, random, step } = wire;
  const globalClaims = new Map<string, Claim>();
  const directory = new Map<string, string>();

  const show = (email: string, claim: Claim) => (view: View) => {
    const known = view.claims.get(email);
    if (known !== undefined && known.version >= claim.version) return;
    if (known !== undefined) view.claimsBefore.set(email, known);
    view.claims.set(email, claim);
  };
  /**
   * Simulates an LWT. `change` gets the current account and returns the new one: null to delete it, or undefined for no
   * change.
   */
  const decide: Decide = (view, email, change) =>
    wire.write(() => {
      const seen = has('claims-decided-per-region') ? view.claims.get(email) : globalClaims.get(email);
      const { result, account } = change(seen?.account);
      if (account === undefined || wire.forgets('claims-forgotten')) return result;
      if (account !== null && !wire.forgets('claim-without-directory')) directory.set(account.uid, email);
      const claim = { version: (globalClaims.get(email)?.version ?? 0) + 1, account: account ?? undefined };
      globalClaims.set(email, claim);
      wire.spread(view, show(email, claim));
      return result;
    });
  const seenIn = (view: View, email: string) => {
    const old = has('reads-go-back') && random.fraction() < 0.1 ? view.claimsBefore.get(email) : undefined;
    return (old ?? view.claims.get(email))?.account;
  };
  const known = (email: string) => (has('refusals-unconfirmed') ? undefined : globalClaims.get(email)?.account);

  return {
    stepsIn: (view) => ({
      sealedAccountByEmail: async (email) => {
        await step();
        return seenIn(view, email) ?? known(email);
      },
      sealedAccountByUid: async (uid) => {
        await step();
        const email = directory.get(uid) ?? '';
        return [seenIn(view, email), known(email)].find((account) => account?.uid === uid);
      },
      ...conditionalOperations(view, { wire, decide }),
    }),
    accountOf: (view, { uid, generation }) => {
      const email = directory.get(uid) ?? '';
      const seen = seenIn(view, email);
      const isBehind = seen?.uid !== uid || seen.generation < generation;
      const account = isBehind ? (known(email) ?? seen) : seen;
      return account?.uid === uid ? account : undefined;
    },
  };
}

type Decide = <Result>(
  view: View,
  email: string,
  change: (holder: SealedAccountRecord | undefined) => { result: Result; account?: SealedAccountRecord | null },
) => Promise<Result>;

function conditionalOperations(
  view: View,
  { wire: { has, random }, decide }: { wire: Wire; decide: Decide },
): Omit<AccountOperations, 'sealedAccountByEmail' | 'sealedAccountByUid'> {
  return {
    createAccount: (account, { replacesUid }) =>
      decide(view, account.normalizedEmail, (holder) => {
        const mayReplace = holder?.uid === replacesUid && (!holder?.verified || has('verified-is-replaced'));
        if (holder !== undefined && !mayReplace) return { result: 'email-taken' };
        const generation = account.generation + (has('sealed-for-another-generation') ? 1 : 0);
        return { result: 'created', account: { ...account, generation } };
      }),
    markVerified: ({ uid, normalizedEmail }) =>
      decide(view, normalizedEmail, (holder) => {
        if (holder?.uid !== uid) return { result: 'unknown-account' };
        if (holder.verified) return { result: 'already-verified' };
        return { result: 'verified', account: { ...holder, verified: true } };
      }),
    setPassword: ({ uid, normalizedEmail }, { seenGeneration, password }) =>
      decide(view, normalizedEmail, (holder) => {
        if (holder?.uid !== uid) return { result: 'unknown-account' };
        if (holder.generation !== seenGeneration && !has('password-set-unconditionally'))
          return { result: 'generation-moved' };
        const { authSalt } = has('password-fields-mixed') && random.fraction() < 0.2 ? holder : password;
        return { result: 'set', account: { ...holder, ...password, authSalt } };
      }),
    deleteAccount: ({ uid, normalizedEmail }) =>
      decide(view, normalizedEmail, (holder) =>
        holder?.uid === uid ? { result: 'deleted', account: null } : { result: 'unknown-account' },
      ),
  };
}
