/**
 * Builds the snapshot of operator settings. These are the settings in `regions/` that a `picl-idp` command applies
 * instead of CloudFormation, so a template diff may not show a change to them.
 */

import type { Environment } from '../../regions/schema.ts';

/**
 * The OpenSearch settings that `picl-idp logs init` applies. The outer key is the environment name, and the inner key
 * is the setting's path under `shape.twoRegions`.
 */
export type OperatorSettings = Readonly<Record<string, Readonly<Record<string, number>>>>;

export interface OperatorSettingsChange {
  /** Undefined if the deployed settings were not recorded. */
  readonly before: OperatorSettings | undefined;
  readonly after: OperatorSettings;
}

/** Relative to the snapshots directory. */
export const OPERATOR_SETTINGS_FILE = 'operator-settings.json';

export function operatorSettingsOf(environments: readonly Environment[]): OperatorSettings {
  return Object.fromEntries(
    environments.flatMap(({ name, kind, shape }) => {
      if (kind === 'box') return [];
      const { daysKept: retentionDays, machines: nodeCount } = shape.twoRegions.search;
      return [[name, { 'search.daysKept': retentionDays, 'search.machines': nodeCount }]];
    }),
  );
}

export function operatorSettingsText(environments: readonly Environment[]): string {
  return `${JSON.stringify(operatorSettingsOf(environments), null, 1)}\n`;
}
