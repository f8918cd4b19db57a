/**
 * Formats the result of `npm run trial`, which deploys to moto (the AWS API mock): resource counts, errors and
 * differences per stack.
 */

import type { AssembledStack } from '../../cli/topology/assembly.ts';
import type { DeployResult, ResourceFailure } from './deploy.ts';
import type { InspectedResource } from './inspect.ts';
import type { Coverage } from './resource-registry.ts';

const VALUE_CHARACTERS_MAX = 200;

export interface TrialResult extends DeployResult {
  readonly stacks: readonly AssembledStack[];
  readonly inspected: readonly InspectedResource[];
}

/** Whether every resource was created as it is declared. */
export function trialPassed({ faults: failures, inspected }: TrialResult): boolean {
  return failures.length === 0 && inspected.every(({ differences }) => differences.length === 0);
}

export function reportLines(trial: TrialResult): readonly string[] {
  const { stacks, faults: failures, inspected } = trial;
  const width = Math.max(...stacks.map(({ name }) => name.length));
  return [
    ...stacks.flatMap(({ name }) => [
      `${name.padEnd(width)}  ${formatCounts(trial, name)}`,
      ...failures.filter(({ stack, waits: wasSkipped }) => stack === name && !wasSkipped).map(failureLine),
      ...inspected.filter(({ resource }) => resource.stack.name === name).flatMap(differenceLines),
    ]),
    '',
    `${formatCounts(trial)}${trialPassed(trial) ? '; all as declared' : ''}`,
    ...unsupportedTypeLines(trial, 'modelled'),
    ...unsupportedTypeLines(trial, 'checked'),
  ];
}

/** Returns the `--json` report. */
export function reportJson(trial: TrialResult): object {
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

function formatCounts({ inspected, faults: failures }: TrialResult, stack?: string): string {
  const resources = inspected.filter(({ resource }) => stack === undefined || resource.stack.name === stack);
  const stackFailures = failures.filter((failure) => stack === undefined || failure.stack === stack);
  const counts: readonly (readonly [number, string])[] = [
    [resources.filter(({ resource }) => resource.coverage === 'made').length, 'created'],
    [resources.filter(({ resource }) => resource.coverage === 'modelled').length, 'modelled'],
    [resources.filter(({ resource }) => resource.coverage === 'checked').length, 'only checked'],
    [resources.filter(({ differences }) => differences.length > 0).length, 'differing from the template'],
    [stackFailures.filter(({ waits: wasSkipped }) => !wasSkipped).length, 'failed'],
    [stackFailures.filter(({ waits: wasSkipped }) => wasSkipped).length, 'skipped'],
  ];
  const countLabels = counts.filter(([count]) => count > 0).map(([count, label]) => `${count} ${label}`);
  return countLabels.length === 0 ? 'nothing' : countLabels.join(', ');
}

function failureLine({ id, type, message }: ResourceFailure): string {
  return `  FAILED   ${id} (${type}): ${message}`;
}

function differenceLines({ resource, differences }: InspectedResource): readonly string[] {
  return differences.map(({ path, declared, actual }) => {
    const pathSuffix = path === '' ? '' : `.${path}`;
    return `  DIFFERS  ${resource.id}${pathSuffix} (${resource.resource.Type}): declared ${formatValue(declared)}, actual ${formatValue(actual)}`;
  });
}

/**
 * Lists the resource types that moto lacks, so that they are not mistaken for fully tested.
 * @param coverage `modelled` for types whose effects the trial emulates, or `checked` for types whose parameters and
 * references are only validated.
 */
function unsupportedTypeLines({ registry }: TrialResult, coverage: Coverage): readonly string[] {
  const resources = registry.resources.filter((resource) => resource.coverage === coverage);
  const types = [...Map.groupBy(resources, ({ resource }) => resource.Type)].map(
    ([type, { length }]) => `${length} ${type}`,
  );
  return types.length === 0 ? [] : [`${coverage}, since moto lacks them: ${types.join(', ')}`];
}

function formatValue(value: unknown): string {
  const text = JSON.stringify(value) ?? 'nothing';
  return text.length > VALUE_CHARACTERS_MAX ? `${text.slice(0, VALUE_CHARACTERS_MAX)}...` : text;
}
