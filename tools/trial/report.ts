/**
 * Formats the result of `npm run trial`, which deploys to moto (the AWS API mock): resource counts, errors and
 * differences per stack.
 */

import type { AssembledStack } from '../../cli/assembly.ts';
import type { Deployed, ResourceFailure } from './deploy.ts';
import type { Inspected } from './inspect.ts';
import type { Coverage } from './resource-registry.ts';

const VALUE_CHARACTERS_MAX = 200;

export interface Trial extends Deployed {
  readonly stacks: readonly AssembledStack[];
  readonly inspected: readonly Inspected[];
}

/** Whether every resource was created as it is declared. */
export function trialPassed({ faults, inspected }: Trial): boolean {
  return faults.length === 0 && inspected.every(({ differences }) => differences.length === 0);
}

export function reportLines(trial: Trial): readonly string[] {
  const { stacks, faults, inspected } = trial;
  const width = Math.max(...stacks.map(({ name }) => name.length));
  return [
    ...stacks.flatMap(({ name }) => [
      `${name.padEnd(width)}  ${countsOf(trial, name)}`,
      ...faults.filter(({ stack, waits }) => stack === name && !waits).map(faultLine),
      ...inspected.filter(({ resource }) => resource.stack.name === name).flatMap(differenceLines),
    ]),
    '',
    `${countsOf(trial)}${trialPassed(trial) ? '; all as declared' : ''}`,
    ...unsupportedTypeLines(trial, 'modelled'),
    ...unsupportedTypeLines(trial, 'checked'),
  ];
}

/** Returns the `--json` report. */
export function reportJson(trial: Trial): object {
  return {
    resources: trial.inspected.map(({ resource, differences }) => ({
      stack: resource.stack.name,
      id: resource.id,
      type: resource.resource.Type,
      coverage: resource.coverage,
      physicalId: resource.physicalId,
      differences,
    })),
    faults: trial.faults,
  };
}

function countsOf({ inspected, faults }: Trial, stack?: string): string {
  const own = inspected.filter(({ resource }) => stack === undefined || resource.stack.name === stack);
  const missing = faults.filter((fault) => stack === undefined || fault.stack === stack);
  const counts: readonly (readonly [number, string])[] = [
    [own.filter(({ resource }) => resource.coverage === 'made').length, 'created'],
    [own.filter(({ resource }) => resource.coverage === 'modelled').length, 'modelled'],
    [own.filter(({ resource }) => resource.coverage === 'checked').length, 'only checked'],
    [own.filter(({ differences }) => differences.length > 0).length, 'differing from the template'],
    [missing.filter(({ waits }) => !waits).length, 'failed'],
    [missing.filter(({ waits }) => waits).length, 'skipped'],
  ];
  const counted = counts.filter(([count]) => count > 0).map(([count, what]) => `${count} ${what}`);
  return counted.length === 0 ? 'nothing' : counted.join(', ');
}

function faultLine({ id, type, message }: ResourceFailure): string {
  return `  FAILED   ${id} (${type}): ${message}`;
}

function differenceLines({ resource, differences }: Inspected): readonly string[] {
  return differences.map(({ path, declared, actual }) => {
    const where = path === '' ? '' : `.${path}`;
    return `  DIFFERS  ${resource.id}${where} (${resource.resource.Type}): declared ${formatValue(declared)}, actual ${formatValue(actual)}`;
  });
}

/**
 * Lists the types that moto lacks, so that they are not mistaken for fully tested. A service model validates only the
 * shape of a call.
 */
function unsupportedTypeLines({ registry }: Trial, coverage: Coverage): readonly string[] {
  const own = registry.resources.filter((one) => one.coverage === coverage);
  const types = [...Map.groupBy(own, ({ resource }) => resource.Type)].map(([type, { length }]) => `${length} ${type}`);
  return types.length === 0 ? [] : [`${coverage}, since moto lacks them: ${types.join(', ')}`];
}

function formatValue(value: unknown): string {
  const text = JSON.stringify(value) ?? 'nothing';
  return text.length > VALUE_CHARACTERS_MAX ? `${text.slice(0, VALUE_CHARACTERS_MAX)}...` : text;
}
