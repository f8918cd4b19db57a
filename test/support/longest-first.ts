/** A Jest sequencer that runs the slowest files first, so that all workers finish at about the same time. */

import { existsSync } from 'node:fs';
import testSequencer from '@jest/test-sequencer';

/** The package's types describe what `require` gives; `import` gives the class itself. */
const TestSequencer = testSequencer as unknown as typeof testSequencer.default;

/**
 * Files that take a minute or more. Without timings from a previous run, as in CI, Jest sorts by file size, and these
 * files are small.
 */
const LONGEST = [
  'test/cli/deploy/prod.system.test.ts',
  'test/cli/deploy/box.system.test.ts',
  'test/app/box/backup/backup.system.test.ts',
  'test/e2e/pages/states.system.test.ts',
  'test/releases/data.system.test.ts',
  'test/app/box/backup/schedule/backups.system.test.ts',
  'test/e2e/firefox/journey.system.test.ts',
  'test/tools/bench/rows.system.test.ts',
  'test/cli/synth.system.test.ts',
  'test/releases/deploy.system.test.ts',
  'test/tools/rehearse/settings.system.test.ts',
  'test/app/box/operators.system.test.ts',
  'test/app/box/one-url.system.test.ts',
  // The slowest files of the `slow` part. By their size they would run last.
  'test/e2e/interrupted/embedded.test.ts',
  'test/app/storage/credentials.test.ts',
  // The first file starts and locks the shared Cassandra cluster. The others do not need it, so they can run in
  // parallel.
  'test/app/storage/cassandra/unknown-outcomes.ring.test.ts',
  'test/cli/cassandra/cluster/commands.ring.test.ts',
  'test/app/box/cassandra.ring.test.ts',
  'test/tools/rigs/cassandra/left-behind.ring.test.ts',
];

for (const path of LONGEST)
  if (!existsSync(path)) throw new Error(`longest-first.ts lists ${path}, which does not exist`);

type Tests = Parameters<InstanceType<typeof TestSequencer>['sort']>[0];

export default class LongestFirst extends TestSequencer {
  override async sort(tests: Tests): Promise<Tests> {
    const others = await super.sort(tests);
    const longest = LONGEST.flatMap((name) => others.filter(({ path }) => path.endsWith(name)));
    return [...longest, ...others.filter((one) => !longest.includes(one))];
  }
}
