/** Generates the OpenSearch index template from the logger's field definitions. */

import { AGENT_FIELDS, LINE_FIELDS, LINES_INDEX, LOGGER_FIELDS, type LogField } from '../../app/platform/log-fields.ts';

/**
 * Longer keyword values are not indexed. Lucene rejects a whole document if a term exceeds 32,766 bytes, and a
 * character takes up to 4 bytes.
 */
const KEYWORD_CHARACTERS_MAX = 8191;

export type Mapping = { readonly type: string; readonly ignore_above?: number } | ObjectMapping;
export interface ObjectMapping {
  readonly dynamic: false;
  readonly properties: Readonly<Record<string, Mapping>>;
}

/**
 * Returns the template for the daily log indices. Unknown fields are stored but not indexed. A log line is not rejected
 * for an unknown field or for a value of the wrong type.
 * @param machines the OpenSearch domain's node count. With more than one node, each index has a replica.
 */
export function logIndexTemplate({ machines }: { readonly machines: number }) {
  return {
    index_patterns: [`${LINES_INDEX}-*`],
    template: {
      settings: {
        index: {
          number_of_shards: 1,
          number_of_replicas: machines > 1 ? 1 : 0,
          mapping: { ignore_malformed: true },
        },
      },
      mappings: logIndexMapping(),
      // One alias covers all daily indices.
      aliases: { [LINES_INDEX]: {} },
    },
  };
}

export function logIndexMapping(): ObjectMapping {
  return buildMapping(Object.entries({ ...LINE_FIELDS, ...AGENT_FIELDS, ...LOGGER_FIELDS }));
}

/** Builds nested mappings from dotted field paths such as `err.message`. */
function buildMapping(fields: readonly (readonly [string, LogField])[]): ObjectMapping {
  const byFirstSegment = Map.groupBy(fields, ([name]) => name.split('.')[0] ?? name);
  const properties = [...byFirstSegment].map(([name, group]) => {
    const [[firstPath, field] = [], ...others] = group;
    if (firstPath === name && field !== undefined && others.length === 0) return [name, fieldMapping(field)] as const;
    return [
      name,
      buildMapping(group.map(([path, nestedField]) => [path.slice(name.length + 1), nestedField])),
    ] as const;
  });
  return { dynamic: false, properties: Object.fromEntries(properties) };
}

function fieldMapping({ type }: LogField): Mapping {
  return type === 'keyword' ? { type, ignore_above: KEYWORD_CHARACTERS_MAX } : { type };
}
