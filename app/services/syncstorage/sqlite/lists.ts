/**
 * Reads a Sync collection with keyset pagination. Each page is limited in size and starts with an index seek, so
 * reading an entire collection takes linear time.
 */

import type { DatabaseSync, StatementSync } from 'node:sqlite';
import type { Order, Page, PageOptions, Selection, StoredRecord } from '../ports.ts';
import { isPastEnd } from '../rules.ts';

/** Limits the size of a page, because collections are unbounded and one payload can be 2.5 MiB. */
const PAGE_CHARACTERS = 262_144;
/** Maximum index entries scanned per page, matching or not. A filter could otherwise skip millions. */
const PAGE_ENTRIES = 2000;

interface IndexEntry {
  readonly row: number;
  readonly id: string;
  /** The sort value. */
  readonly value: number;
  /** 1 if the record is unexpired and within the requested time range. */
  readonly matches: 0 | 1;
}

/** A record without a sortindex sorts last. This must match the expression in the `recordsByRank` index. */
const RANK = 'ifnull(sortindex, -1000000000)';
const SORTS: Readonly<Record<Order, { readonly value: string; readonly index: string; readonly isRising: boolean }>> = {
  newest: { value: 'modified', index: 'recordsByTime', isRising: false },
  oldest: { value: 'modified', index: 'recordsByTime', isRising: true },
  index: { value: RANK, index: 'recordsByRank', isRising: false },
};
const LOWEST = Number.MIN_SAFE_INTEGER;
const HIGHEST = Number.MAX_SAFE_INTEGER;

/** @param now hundredths of a second since the epoch */
export function preparePageReader(
  database: DatabaseSync,
  now: () => number,
): (collection: number, selection: Selection, options: PageOptions) => Page {
  const selectRecord = database.prepare(
    "SELECT id, modified, sortindex, ifnull(payload, '') AS payload FROM records WHERE rowid = ?",
  );
  // A cache of prepared statements. There are at most twelve: three sort orders, with or without ids, and two range
  // queries.
  const statements = new Map<string, StatementSync>();
  const prepareCached = (sql: string) => statements.getOrInsertComputed(sql, () => database.prepare(sql));

  /**
   * Scans the index entries after the cursor with two queries. The first returns the remaining entries that have the
   * cursor's sort value, and the second returns all later sort values.
   * A single query would have two start conditions, the cursor and the time filter. SQLite might seek to the earlier of
   * the two, and then rescan the entries of previous pages.
   */
  function* scanIndex(collection: number, selection: Selection): Generator<IndexEntry> {
    const { ids, newer = LOWEST, older = HIGHEST, order, after } = selection;
    const { value, index, isRising } = SORTS[order];
    const [direction, comparison] = isRising ? ['ASC', '>'] : ['DESC', '<'];
    const source =
      ids === undefined
        ? `records INDEXED BY ${index} WHERE`
        : '(SELECT DISTINCT value AS wanted FROM json_each(:ids)) CROSS JOIN records INDEXED BY recordsById WHERE id = wanted AND';
    const select = `SELECT records.rowid AS row, id, ${value} AS value,
      (expires IS NULL OR expires > :now) AND modified > :newer AND modified < :older AS matches
      FROM ${source} collection = :collection`;
    const common = { collection, now: now(), newer, older, ...(ids === undefined ? {} : { ids: JSON.stringify(ids) }) };
    let [low, high] = order === 'index' ? [LOWEST, HIGHEST] : [newer, older];
    if (after !== undefined) {
      const [cursorValue, id] = after;
      const ties = prepareCached(`${select} AND ${value} = :at AND id ${comparison} :id ORDER BY id ${direction}`);
      yield* ties.iterate({ ...common, at: cursorValue, id }) as Iterable<unknown> as Iterable<IndexEntry>;
      [low, high] = isRising ? [Math.max(low, cursorValue), high] : [low, Math.min(high, cursorValue)];
    }
    const laterValues = prepareCached(
      `${select} AND ${value} > :low AND ${value} < :high ORDER BY ${value} ${direction}, id ${direction}`,
    );
    yield* laterValues.iterate({ ...common, low, high }) as Iterable<unknown> as Iterable<IndexEntry>;
  }

  // Read each payload with a separate query. Otherwise a query by ids would hold all payloads in memory while sorting.
  const loadRecord = ({ row, id }: IndexEntry, withPayloads: boolean) =>
    (withPayloads
      ? selectRecord.get(row)
      : { id, modified: 0, sortindex: null, payload: '' }) as unknown as StoredRecord;

  return (collection, selection, { limit, withPayloads }) => {
    const records: StoredRecord[] = [];
    let scanned = 0;
    let characters = 0;
    for (const entry of scanIndex(collection, selection)) {
      if (isPastEnd(entry, selection)) break;
      if (entry.matches === 1) {
        const record = loadRecord(entry, withPayloads);
        records.push(record);
        characters += record.id.length + record.payload.length;
      }
      scanned += 1;
      if (records.length === limit || scanned === PAGE_ENTRIES || characters >= PAGE_CHARACTERS)
        return { records, next: [entry.value, entry.id] };
    }
    return { records, next: undefined };
  };
}
