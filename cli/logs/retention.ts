/** The OpenSearch Index State Management (ISM) policy that deletes old log indices. */

import { LINES_INDEX } from '../../app/platform/log-fields.ts';

export type RetentionPolicy = ReturnType<typeof retentionPolicy>;

/** @param daysKept the minimum retention of each line, in days */
export function retentionPolicy({ daysKept }: { readonly daysKept: number }) {
  return {
    description: `Deletes log lines that are older than ${daysKept} days.`,
    default_state: 'kept',
    states: [
      {
        name: 'kept',
        actions: [],
        // Add a day, because an index's age counts from its creation, and a daily index receives log lines for a day
        // after that.
        transitions: [{ state_name: 'deleted', conditions: { min_index_age: `${daysKept + 1}d` } }],
      },
      { name: 'deleted', actions: [{ delete: {} }], transitions: [] },
    ],
    ism_template: [{ index_patterns: [`${LINES_INDEX}-*`], priority: 100 }],
  };
}
