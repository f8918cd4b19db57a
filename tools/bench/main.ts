/** Entry point of `npm run bench`. Prints one row per benchmark, with the baseline measured in the same run. */

import { writeFile } from 'node:fs/promises';
import { Command, InvalidArgumentError, Option } from 'commander';
import { explain } from '../../app/cli/explain.ts';
import { layerLines, measureLayers } from './layers/measure.ts';
import { type LayeredRoute, ROUTE_LAYERS } from './layers/routes.ts';
import { formatResult, type MeasuredRow, measureRow } from './measured-row.ts';
import { ROWS } from './rows.ts';
import { onWorkbench, openWorkbench } from './workbench.ts';

const NAMES = ROWS.map(({ name }) => name);
const NAME_WIDTH = Math.max(...NAMES.map(({ length }) => length));

interface Options {
  readonly json?: string;
  readonly row?: readonly string[];
  readonly layers?: readonly LayeredRoute[];
  readonly brief: boolean;
}

const {
  json,
  row: wanted = NAMES,
  layers,
  brief: isBrief,
} = new Command('npm run bench --')
  .description('Runs each benchmark (row) and compares it with a baseline on this host. Close other programs first.')
  .option('--json <file>', 'also write the results to this file')
  .option('--row <names...>', `run only these rows: ${NAMES.join(', ')}`, parseRowName)
  .addOption(
    new Option('--layers <routes...>', 'measure the CPU time of each layer of these routes instead')
      .choices(Object.keys(ROUTE_LAYERS))
      .conflicts(['row', 'json']),
  )
  .option('--brief', 'smoke test: run each row briefly, without checking its target', false)
  .addHelpText('after', '\nExits with 1 if a row could not be measured. A missed target does not affect the exit code.')
  .parse()
  .opts<Options>();

const interruption = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(signal, () => {
    // A second signal exits immediately. Child processes exit when their IPC channel closes.
    if (interruption.signal.aborted) process.exit(1);
    interruption.abort();
  });
}

const { signal } = interruption;
if (layers !== undefined) {
  for (const route of layers) {
    const costs = await onWorkbench({ isBrief, progress, signal }, (bench) => measureLayers(bench, route)).catch(
      (error: unknown) => {
        console.error(`${route} FAILED: ${explain(error)}`);
        process.exit(1);
      },
    );
    progress('');
    console.log([route, ...layerLines(costs)].join('\n'));
  }
  process.exit(0);
}
/** A smoke test shares services between benchmarks to save startup time. */
const common = isBrief ? await openWorkbench({ isBrief, progress, signal }) : undefined;
const measured: MeasuredRow[] = [];
for (const row of ROWS.filter(({ name }) => wanted.includes(name))) {
  const lacks = row.missing?.() ?? [];
  if (lacks.length > 0) {
    console.log(`${row.name.padEnd(NAME_WIDTH)} NOT MEASURED: this host lacks ${lacks.join('; ')}`);
    continue;
  }
  progress(`${row.name}: starting`);
  const options = { isBrief, progress: (text: string) => progress(`${row.name}: ${text}`) };
  const result = await measureRow(row, { ...options, signal, common });
  progress('');
  if (interruption.signal.aborted) break;
  for (const line of formatResult(row, result, NAME_WIDTH)) console.log(line);
  measured.push(result);
  if (json !== undefined) await writeFile(json, `${JSON.stringify(measured, null, 2)}\n`);
}
await common?.close();
const failed = measured.filter(({ error }) => error !== undefined).map(({ name }) => name);
if (failed.length > 0) console.error(`failed: ${failed.join(', ')}`);
if (interruption.signal.aborted) console.error('interrupted');
// Exit explicitly, because an aborted benchmark may still have open handles.
process.exit(failed.length > 0 || interruption.signal.aborted ? 1 : 0);

function parseRowName(name: string, before: readonly string[] = []): readonly string[] {
  if (!NAMES.includes(name)) throw new InvalidArgumentError(`one of ${NAMES.join(', ')}.`);
  return [...before, name];
}

function progress(text: string): void {
  if (process.stderr.isTTY) process.stderr.write(`\r\u001b[K${text}`);
}
