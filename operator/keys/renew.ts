/** `picl-idp keys renew`: new certificates for ring nodes and the logs, of the same authorities, before those that machines have end. */

import { EXIT_FAULT, EXIT_OK, type Output } from '../../app/operator/options.ts';
import { type CertificateLife, dayOf, daysUntil, hasCertificates, readCertificateLife } from './certificates.ts';
import type { DeclaredSecret } from './declared-secrets.ts';
import { makeValue } from './fill.ts';
import { areInSync, waitAndPrint } from './replicas.ts';
import type { SecretStore } from './secret-store.ts';
import type { KeysTarget } from './target.ts';

/** Three times what `doctor` and the alarm give, for whoever looks after an environment but twice a year. */
const DAYS_LEFT_MIN = 180;
/** Made by a run that was stopped, an hour ago at most, since certificates hold from an hour before: the next run goes on behind them. */
const JUST_MADE_MS = 2 * 3_600_000;

export interface RenewOptions {
  readonly json: boolean;
  /** Also those that hold for long. @default false */
  readonly all?: boolean;
  /** @default false */
  readonly dryRun?: boolean;
}

type RenewedState = 'renewed' | 'would-renew' | 'kept';

interface RenewedSecret {
  readonly secret: DeclaredSecret;
  readonly state: RenewedState;
  /** When its first certificate ends, in ms since 1970. */
  readonly until: number;
}

/** @returns the exit code: 0 when the new certificates are in every region. */
export async function renewCertificates(
  { environment, secrets, openStore }: KeysTarget,
  { json, all = false, dryRun = false }: RenewOptions,
  output: Output,
): Promise<number> {
  const store = await openStore();
  try {
    const onRenewed = (renewed: RenewedSecret) => {
      if (!json) output.log(`${renewed.secret.name}: ${stateText(renewed)}`);
    };
    const found = await renewSecrets(secrets, { store, environment, now: Date.now, all, dryRun, onRenewed });
    if (all && !json && found.some(({ state }) => state === 'kept'))
      output.log('those that were made in the last hour are kept, so that a run that was stopped goes on behind them');
    const renewed = found.filter(({ state }) => state === 'renewed').map(({ secret }) => secret);
    const replicated = renewed.length === 0 ? [] : await waitAndPrint(renewed, { store, json, output });
    if (json) {
      const replicasOf = new Map(replicated.map(({ secret, replicas }) => [secret, replicas]));
      const rows = found.map(({ secret, state, until }) => ({
        ...{ name: secret.name, state, until: new Date(until).toISOString(), replicas: replicasOf.get(secret) ?? [] },
      }));
      output.log(JSON.stringify({ environment, dryRun, secrets: rows }));
    }
    return areInSync(replicated) ? EXIT_OK : EXIT_FAULT;
  } finally {
    store.close();
  }
}

interface RenewParts {
  readonly store: SecretStore;
  readonly environment: string;
  readonly now: () => number;
  readonly all: boolean;
  readonly dryRun: boolean;
  /** Called for each secret as soon as it is decided. */
  readonly onRenewed: (renewed: RenewedSecret) => void;
}

/**
 * Renews all certificates when one of them ends within half a year: those of the logs then never end before those of ring nodes, which have an
 * alarm. Can be stopped at any moment and run again. Certificates before stay valid until they end, so machines may take up the new ones
 * whenever they do.
 * @throws Error before anything is made when a secret has no value.
 */
export async function renewSecrets(
  secrets: readonly DeclaredSecret[],
  { all, dryRun, onRenewed, ...parts }: RenewParts,
): Promise<readonly RenewedSecret[]> {
  const { store, now } = parts;
  // The one that ends first comes last: until it is renewed, a run that was stopped has something to go on with.
  const lives = [...(await readLives(secrets, parts))].sort(([, one], [, other]) => other.until - one.until);
  const areDue = all || lives.some(([, { until }]) => daysUntil(until, now()) < DAYS_LEFT_MIN);
  const found: RenewedSecret[] = [];
  for (const [secret, { since, until }] of lives) {
    const isDue = areDue && now() - since > JUST_MADE_MS;
    let renewed: RenewedSecret = { secret, state: isDue ? 'would-renew' : 'kept', until };
    if (isDue && !dryRun) {
      await store.replace(secret, await makeValue(secret, { ...parts, secrets }));
      renewed = { secret, state: 'renewed', until: (await readCertificateLife(secret, store)).until };
    }
    found.push(renewed);
    onRenewed(renewed);
  }
  return found;
}

async function readLives(
  secrets: readonly DeclaredSecret[],
  { store, environment }: Pick<RenewParts, 'store' | 'environment'>,
): Promise<readonly (readonly [DeclaredSecret, CertificateLife])[]> {
  const lives: (readonly [DeclaredSecret, CertificateLife])[] = [];
  for (const secret of secrets.filter(hasCertificates)) {
    if ((await store.stateOf(secret))?.currentVersion === undefined)
      throw new Error(`secret ${secret.name} has no value: npx picl-idp keys init ${environment}`);
    lives.push([secret, await readCertificateLife(secret, store)]);
  }
  return lives;
}

function stateText({ state, until }: RenewedSecret): string {
  if (state === 'renewed') return `renewed, until ${dayOf(until)}`;
  return state === 'kept' ? `kept, it holds until ${dayOf(until)}` : `would be renewed, it ends on ${dayOf(until)}`;
}
