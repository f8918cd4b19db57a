/** The snapshot of settings in `regions/` that an operator command applies, and that templates therefore may not show. */

import type { Environment } from '../../regions/schema.ts';

/** By environment, the settings that `picl-idp logs init` applies, by their path in `shape.twoRegions`. */
export type OperatorSettings = Readonly<Record<string, Readonly<Record<string, number>>>>;

/** Relative to the snapshots directory. */
export const OPERATOR_SETTINGS_FILE = 'operator-settings.json';

export function operatorSettingsOf(environments: readonly Environment[]): OperatorSettings {
  return Object.fromEntries(
    environments.flatMap(({ name, shape }) => {
      if (!('twoRegions' in shape)) return [];
      const { daysKept, machines } = shape.twoRegions.search;
      return [[name, { 'search.daysKept': daysKept, 'search.machines': machines }]];
    }),
  );
}

export function operatorSettingsText(environments: readonly Environment[]): string {
  return `${JSON.stringify(operatorSettingsOf(environments), null, 1)}\n`;
}
