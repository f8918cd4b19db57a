/** Runs `picl-idp escrow import`. It compares all secrets before it writes one, and is safe to repeat. */

import { EXIT_FAILURE, EXIT_OK, type Output } from '../../app/platform/terminal/output.ts';
import { explain } from '../../app/platform/text/explain.ts';
import { hasStore } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { readExportRecord } from './export.ts';
import { readEscrowFile } from './file.ts';
import type { RecoverOptions, Recovery } from './holder.ts';
import { openSecretHolder } from './open.ts';
import { type ConflictOptions, type PlannedImport, planImport } from './plan.ts';

export interface ImportOptions extends RecoverOptions, ConflictOptions {
  readonly file: string;
  readonly key: string;
  readonly json: boolean;
}

const RECOVERY_TEXTS: Readonly<Record<Recovery, string>> = {
  undeleted: 'its scheduled deletion is canceled',
  recreated: 'created outside its stack, and without a resource policy',
};
const STATE_TEXTS: Partial<Record<PlannedImport['state'], string>> = {
  kept: 'kept, although the file differs',
  empty: 'not in the file, so npx picl-idp keys init must generate it',
};

/** @returns the exit code: 0 once every region has the secrets. */
export async function importEscrow(environment: Environment, options: ImportOptions, output: Output): Promise<number> {
  const { name, accountsName } = environment;
  const { file, dryRun, json } = options;
  const escrow = await readEscrowFile(file, options.key);
  if (escrow.environment !== name || escrow.host !== accountsName)
    throw new Error(
      `${file}: got the secrets of ${escrow.environment} (${escrow.host}), allowed: those of ${name} (${accountsName})`,
    );
  const print = json ? output.error : output.log;
  print(`${file} was exported at ${escrow.exportedAt}.${dryRun ? ' This is a dry run, which changes nothing.' : ''}`);
  using cleanup = new DisposableStack();
  const holder = await openSecretHolder(environment, cleanup);
  await warnIfOutdated(environment, escrow.exportedAt, output);
  const recovered = await holder.recover(options);
  for (const [secret, recovery] of recovered) print(`${secret}: ${RECOVERY_TEXTS[recovery]}`);

  // A secret cannot be read while its deletion is scheduled.
  const readable = holder.names.filter((secret) => !(dryRun && recovered.get(secret) === 'undeleted'));
  const input = { escrowed: new Map(Object.entries(escrow.secrets)), current: await holder.read(), ...options };
  const plan = readable.map((secret) => planImport(secret, input));
  assertNoConflict(name, plan);

  const values = new Map(plan.flatMap(({ name: secret, value }) => (value === undefined ? [] : [[secret, value]])));
  const isReplicated = dryRun || (await holder.write(values, { json, output }));
  const secrets = plan.map(({ name: secret, state }) => ({ name: secret, state, recovery: recovered.get(secret) }));
  if (json) output.log(JSON.stringify({ environment: name, exportedAt: escrow.exportedAt, dryRun, secrets }));
  else for (const secret of secrets) print(`${secret.name}: ${STATE_TEXTS[secret.state] ?? secret.state}`);
  // Also after a run that replaced nothing, because an interrupted one may have.
  if (options.replace) for (const step of stepsAfterReplacing(environment)) print(step);
  return isReplicated ? EXIT_OK : EXIT_FAILURE;
}

/** Only warns, because an old Cassandra backup needs the export of its time. */
async function warnIfOutdated(environment: Environment, exportedAt: string, output: Output): Promise<void> {
  const newest = await readExportRecord(environment).catch((error: unknown) => {
    output.error(`WARNING: cannot check for a newer export: ${explain(error)}`);
  });
  if (newest && Date.parse(newest.exportedAt) > Date.parse(exportedAt))
    output.error(
      `WARNING: a newer export was made at ${newest.exportedAt}. This file may lack keys that accounts need: import the newer one too.`,
    );
}

function assertNoConflict(environmentName: string, plan: readonly PlannedImport[]): void {
  const conflicts = plan.filter(({ state }) => state === 'conflict').map(({ name }) => name);
  if (conflicts.length === 0) return;
  throw new Error(
    `nothing was imported, because ${environmentName} has other values for ${conflicts.join(', ')}. Pass --replace if it was deployed again and has no accounts to keep, or --keep-existing if these are damaged or were rotated after the export`,
  );
}

function stepsAfterReplacing(environment: Environment): readonly string[] {
  if (environment.kind === 'box') return [];
  return [
    ...(hasStore(environment, 'cassandra')
      ? [`Run npx picl-idp cluster init ${environment.name} --store cassandra.`]
      : []),
    'Run an instance refresh for the dbwriters, keysigners, token servers and storage instances.',
  ];
}
