/** Runs the CA rotation steps of `picl-idp keys authorities` and prints their progress. */

import { openCqlSession } from '../../app/cassandra/admin/cql-session.ts';
import { EXIT_FAILURE, EXIT_OK, type Output } from '../../app/cli/options.ts';
import { type ClusterTarget, initCommand } from '../cassandra/cluster/target.ts';
import {
  type CaRotationDeps,
  prepareAuthorities,
  promoteAuthorities,
  readAuthorities,
  retireAuthorities,
} from './ca-rotation.ts';
import { type CaSecret, caExpiresAt } from './ca-secret.ts';
import { formatDate } from './certificates.ts';
import type { DeclaredSecret } from './declared-secrets.ts';
import { rolesWithPendingPassword } from './passwords.ts';
import { areInSync, waitAndPrint } from './replicas.ts';
import type { KeysTarget } from './target.ts';

export type CaRotationStep = 'prepare' | 'promote' | 'retire';

interface Step {
  readonly run: (parts: CaRotationDeps) => Promise<void>;
  /** Instructions printed after the step. */
  readonly next: readonly string[];
}

const STEPS: Readonly<Record<CaRotationStep, Step>> = {
  prepare: {
    run: prepareAuthorities,
    next: [
      'next: Cassandra nodes load the new CAs within 30 minutes, and log agents within a day.',
      'Run an instance refresh for webheads, dbwriters and token servers, which may have read their secret only at startup.',
      'Then: keys authorities promote',
    ],
  },
  promote: {
    run: promoteAuthorities,
    next: ['next: instances load their new certificates within a day. Then: keys authorities retire'],
  },
  retire: { run: retireAuthorities, next: ['done: instances stop trusting the previous CAs within a day'] },
};

interface PrintOptions {
  readonly json: boolean;
  readonly output: Output;
}

/**
 * @returns the exit code: 0 if all changes have replicated to every region.
 * @throws ClusterRefused if a precondition of the step is not met.
 */
export async function takeStep(
  name: CaRotationStep,
  { keys, ring }: { readonly keys: KeysTarget; readonly ring: ClusterTarget },
  { json, output }: PrintOptions,
): Promise<number> {
  const { secrets, environment, startedBefore } = keys;
  const [store, hosts] = [await keys.openStore(), ring.openHosts()];
  const written = new Set<DeclaredSecret>();
  try {
    await STEPS[name].run({
      ...{ secrets, store, environment, startedBefore, now: Date.now },
      usedBy: async (ringNode) => {
        const node = ring.plan.nodes.find((one) => one.name === ringNode);
        return node === undefined ? undefined : hosts.ask(node, 'certificates');
      },
      pendingPasswords: async () => {
        const waiting = await rolesWithPendingPassword({ target: ring, open: openCqlSession });
        if (waiting.length === 0) return undefined;
        return `the newest password of ${waiting.join(', ')} is not yet applied to Cassandra: first run ${initCommand(ring)}`;
      },
      onWritten: (secret, what) => {
        written.add(secret);
        if (!json) output.log(`${secret.name}: ${what}`);
      },
    });
    const replicated = written.size === 0 ? [] : await waitAndPrint([...written], { store, json, output });
    if (json) output.log(JSON.stringify({ environment, step: name, written: [...written].map((one) => one.name) }));
    else for (const line of STEPS[name].next) output.log(line);
    return areInSync(replicated) ? EXIT_OK : EXIT_FAILURE;
  } finally {
    store.close();
    await hosts.close();
  }
}

export async function showAuthorities(
  { secrets, environment, openStore }: KeysTarget,
  { json, output }: PrintOptions,
): Promise<void> {
  const store = await openStore();
  try {
    const rows = [...(await readAuthorities({ secrets, store }))].map(([{ name }, authority]) => ({
      ...{ name, until: caExpiresAt(authority), next: nextStep(authority) },
    }));
    if (json) {
      const authorities = rows.map((row) => ({ ...row, until: new Date(row.until).toISOString() }));
      output.log(JSON.stringify({ environment, authorities }));
    } else
      for (const { name, until, next } of rows)
        output.log(`${name}: valid until ${formatDate(until)}; next step: ${next}`);
  } finally {
    store.close();
  }
}

function nextStep({ next, previousPem }: CaSecret): CaRotationStep {
  if (next !== undefined) return 'promote';
  return previousPem === undefined ? 'prepare' : 'retire';
}
