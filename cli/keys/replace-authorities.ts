/** Runs the CA rotation steps of `picl-idp keys authorities` and prints their progress. */

import { openCqlSession } from '../../app/cassandra/admin/cql-session.ts';
import { EXIT_FAILURE, EXIT_OK, type Output } from '../../app/platform/terminal/output.ts';
import { type CaSecret, caExpiresAt } from '../aws/secrets/ca-secret.ts';
import type { DeclaredSecret } from '../aws/secrets/declared-secrets.ts';
import type { KeysTarget } from '../aws/secrets/keys-target.ts';
import { areInSync, waitForReplicasAndPrint } from '../aws/secrets/replicas.ts';
import { type ClusterTarget, initCommand } from '../cassandra/cluster/target.ts';
import { type CaRotationDeps, prepareCas, promoteCas, readCaSecrets, retireCas } from './ca-rotation.ts';
import { formatDate } from './certificates.ts';
import { rolesWithPendingPassword } from './passwords.ts';

export type CaRotationStep = 'prepare' | 'promote' | 'retire';

interface Step {
  readonly run: (deps: CaRotationDeps) => Promise<void>;
  /** Instructions printed after the step. */
  readonly next: readonly string[];
}

const STEPS: Readonly<Record<CaRotationStep, Step>> = {
  prepare: {
    run: prepareCas,
    next: [
      'next: Cassandra nodes load the new CAs within 30 minutes, and log agents within a day.',
      'Run an instance refresh for webheads, dbwriters and token servers, which may have read their secret only at startup.',
      'Then: keys authorities promote',
    ],
  },
  promote: {
    run: promoteCas,
    next: ['next: instances load their new certificates within a day. Then: keys authorities retire'],
  },
  retire: { run: retireCas, next: ['done: instances stop trusting the previous CAs within a day'] },
};

interface PrintOptions {
  readonly json: boolean;
  readonly output: Output;
}

/**
 * @returns the exit code: 0 if all changes have replicated to every region.
 * @throws ClusterRefused if a precondition of the step is not met.
 */
export async function runCaRotationStep(
  name: CaRotationStep,
  { keys, ring: cluster }: { readonly keys: KeysTarget; readonly ring: ClusterTarget | undefined },
  { json, output }: PrintOptions,
): Promise<number> {
  const { secrets, environment, startedBefore } = keys;
  const store = await keys.openStore();
  const hosts = cluster?.openHosts();
  const written = new Set<DeclaredSecret>();
  try {
    await STEPS[name].run({
      secrets,
      store,
      environment,
      startedBefore,
      now: Date.now,
      loadedCertificates: async (nodeName) => {
        const node = cluster?.plan.nodes.find((candidate) => candidate.name === nodeName);
        return node === undefined ? undefined : hosts?.runCommand(node, 'certificates');
      },
      pendingPasswords: async () => {
        if (cluster === undefined) return undefined;
        const pendingRoles = await rolesWithPendingPassword({ target: cluster, open: openCqlSession });
        if (pendingRoles.length === 0) return undefined;
        return `the newest password of ${pendingRoles.join(', ')} is not yet applied to Cassandra: first run ${initCommand(cluster)}`;
      },
      onWritten: (secret, message) => {
        written.add(secret);
        if (!json) output.log(`${secret.name}: ${message}`);
      },
    });
    const replicated = written.size === 0 ? [] : await waitForReplicasAndPrint([...written], { store, json, output });
    if (json)
      output.log(JSON.stringify({ environment, step: name, written: [...written].map((secret) => secret.name) }));
    for (const line of STEPS[name].next) output[json ? 'error' : 'log'](line);
    return areInSync(replicated) ? EXIT_OK : EXIT_FAILURE;
  } finally {
    store.close();
    await hosts?.close();
  }
}

export async function showAuthorities(
  { secrets, environment, openStore }: KeysTarget,
  { json, output }: PrintOptions,
): Promise<void> {
  const store = await openStore();
  try {
    const summaries = [...(await readCaSecrets({ secrets, store }))].map(([{ name }, ca]) => ({
      name,
      until: caExpiresAt(ca),
      next: nextStep(ca),
    }));
    if (json) {
      const authorities = summaries.map((summary) => ({ ...summary, until: new Date(summary.until).toISOString() }));
      output.log(JSON.stringify({ environment, authorities }));
    } else
      for (const { name, until, next } of summaries)
        output.log(`${name}: valid until ${formatDate(until)}; next step: ${next}`);
  } finally {
    store.close();
  }
}

function nextStep({ next, previousPem }: CaSecret): CaRotationStep {
  if (next !== undefined) return 'promote';
  return previousPem === undefined ? 'prepare' : 'retire';
}
