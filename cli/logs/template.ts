/** Generates the OpenSearch index template from the logger's field definitions. */

import { AGENT_FIELDS, LINE_FIELDS, LINES_INDEX, LOGGER_FIELDS, type LogField } from '../../app/platform/log-fields.ts';

/** Lucene rejects a whole document if a term exceeds 32,766 bytes. */
const KEYWORD_CHARACTERS_MAX = 8191;

export type Mapping = { readonly type: string; readonly ignore_above?: number } | ObjectMapping;
export interface ObjectMapping {
  readonly dynamic: false;
  readonly properties: Readonly<Record<string, Mapping>>;
}

/**
 * The template for daily indices. Unknown fields are stored but not indexed. Neither they nor values of the wrong type
 * cause a line to be rejected.
 * @param machines the domain's node count. With more than one, each index has a replica.
 */
export function linesTemplate({ machines }: { readonly machines: number }) {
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
      mappings: linesMapping(),
      // One alias covers all daily indices.
      aliases: { [LINES_INDEX]: {} },
    },
  };
}

export function linesMapping(): ObjectMapping {
  return mappingOf(Object.entries({ ...LINE_FIELDS, ...AGENT_FIELDS, ...LOGGER_FIELDS }));
}

function mappingOf(fields: readonly (readonly [string, LogField])[]): ObjectMapping {
  const byName = Map.groupBy(fields, ([name]) => name.split('.')[0] ?? name);
  const properties = [...byName].map(([name, group]) => {
    const [[first, field] = [], ...others] = group;
    if (first === name && field !== undefined && others.length === 0) return [name, typeOf(field)] as const;
    return [name, mappingOf(group.map(([path, one]) => [path.slice(name.length + 1), one]))] as const;
  });
  return { dynamic: false, properties: Object.fromEntries(properties) };
}

function typeOf({ type }: LogField): Mapping {
  return type === 'keyword' ? { type, ignore_above: KEYWORD_CHARACTERS_MAX } : { type };
}
