/** Tokens in the simulated store. They are written locally and replicated with a lag, and revocation is permanent. */

import type { OneTimeTokenRecord } from '../../../../app/storage/records.ts';
import type { TestbedStore } from '../../../../tools/prove/workload/testbed.ts';
import type { SimulatedAccounts } from './accounts.ts';
import type { View, Wire } from './wire.ts';

type TokenOperations = Pick<
  TestbedStore,
  | 'createSession'
  | 'killSession'
  | 'sessionWithAccount'
  | 'createOneTimeToken'
  | 'takeOneTimeToken'
  | 'oneTimeTokenWithAccount'
>;

export function simulateTokens(wire: Wire, accounts: SimulatedAccounts): (view: View) => TokenOperations {
  const { has, step } = wire;
  const revoke = (view: View, storedId: string, deadAt: number) => {
    const show = ({ deaths }: View) => {
      if (!deaths.has(storedId)) deaths.set(storedId, deadAt);
    };
    if (has('deaths-stay-in-their-region')) show(view);
    else wire.spread(view, show);
  };
  const find = <Row extends { storedId: string; deadAt: number | null }>(
    view: View,
    storedId: string,
    rowsOf: (view: View) => ReadonlyMap<string, Row>,
  ): Row | undefined => {
    const views = has('refusals-unconfirmed') || rowsOf(view).has(storedId) ? [view] : wire.views;
    const row = views.map((one) => rowsOf(one).get(storedId)).find((one) => one !== undefined);
    return row && { ...row, deadAt: row.deadAt ?? view.deaths.get(storedId) ?? null };
  };
  const withAccount = <Row extends { uid: string; generation: number }>(view: View, token: Row | undefined) =>
    token && { token, account: accounts.accountOf(view, token) };
  const tokensOf = ({ tokens }: View) => tokens;

  return (view) => ({
    createSession: (session) =>
      wire.write(() => {
        if (wire.forgets('sessions-forgotten')) return;
        wire.spread(view, ({ sessions }) => sessions.set(session.storedId, session));
      }),
    killSession: (storedId, { deadAt }) => wire.write(() => revoke(view, storedId, deadAt)),
    sessionWithAccount: async (storedId) => {
      await step();
      return withAccount(
        view,
        find(view, storedId, ({ sessions }) => sessions),
      );
    },
    createOneTimeToken: (token) =>
      wire.write(() =>
        wire.spread(view, ({ tokens }) => {
          tokens.set(token.storedId, token);
          if (!has('older-tokens-live-on')) leaveNewest(tokens, token);
        }),
      ),
    takeOneTimeToken: async (_kind, storedId, { deadAt }) => {
      const seen = find(view, storedId, tokensOf);
      if (has('token-taken-twice')) await step();
      return wire.write(() => {
        const token = has('token-taken-twice') ? seen : find(view, storedId, tokensOf);
        if (token === undefined || token.deadAt !== null) return false;
        revoke(view, storedId, deadAt);
        return true;
      });
    },
    oneTimeTokenWithAccount: async (_kind, storedId) => {
      await step();
      return withAccount(view, find(view, storedId, tokensOf));
    },
  });
}

/** Revokes all but the newest token of an account and kind, regardless of arrival order. */
function leaveNewest(tokens: Map<string, OneTimeTokenRecord>, { kind, uid }: OneTimeTokenRecord): void {
  if (kind === 'keyFetchToken') return;
  const same = [...tokens.values()].filter((one) => one.kind === kind && one.uid === uid);
  const [newest, ...older] = same.sort(
    (left, right) => right.createdAt - left.createdAt || (right.storedId < left.storedId ? -1 : 1),
  );
  for (const one of older) tokens.set(one.storedId, { ...one, deadAt: one.deadAt ?? newest?.createdAt ?? 0 });
}
