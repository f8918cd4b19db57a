/** Reads a page of a collection's records by keyset pagination. Page and timestamp come from the same statement. */

import { IS_READ_ONLY } from '../../../storage/mysql/session.ts';
import type { Page, PageOptions, Position, Precondition, Selection, StoredRecord, Target } from '../ports.ts';
import { isPastEnd } from '../rules.ts';
import { type AccessRow, readWithAccessCheck } from './access.ts';
import { type Context, LARGE_BYTES, type Parameter, query } from './database.ts';

/** Maximum index entries scanned per page, matching or not. A filter could otherwise skip millions. */
const PAGE_ENTRIES = 1000;
/** The minimum entries per scan, so that a small limit does not pass expired records one round trip at a time. */
const ENTRIES_MIN = 100;
const SHORT_LIST_ENTRIES = 32;
const SORTS = {
  newest: { column: 'r.modified', index: 'recordsByTime', direction: 'desc', comparison: '<' },
  oldest: { column: 'r.modified', index: 'recordsByTime', direction: 'asc', comparison: '>' },
  index: { column: 'r.ranking', index: 'recordsByRank', direction: 'desc', comparison: '<' },
} as const;

interface PageRequest extends PageOptions {
  readonly target: Target;
  readonly selection: Selection;
  /** The number of index entries to scan. */
  readonly entriesMax: number;
  /** Whether each payload gets an equal share of the page, and larger ones are not loaded. */
  readonly isShort: boolean;
}

interface Summary extends AccessRow {
  readonly collectionModified: number | null;
  /** The payload size of each entry, or 0 if it does not match. Null if they cannot exceed a page. */
  readonly sizes: readonly number[] | null;
}

/** An index entry, or the one row that has only a summary. */
interface Row {
  readonly summary: Summary | null;
  readonly id: string;
  /** The sort value. */
  readonly value: number;
  /** Null if the record is expired, or outside the requested time range. */
  readonly modified: number | null;
  readonly sortindex: number | null;
  readonly payload: string | null;
}

interface Scan extends Summary {
  /** Empty if `sizes` exceed a page. */
  readonly entries: Row[];
  /** Whether no entries follow. */
  readonly isLast: boolean;
}

export function createPageReader(context: Context) {
  return async (target: Target, selection: Selection, options: PageOptions, check?: Precondition): Promise<Page> => {
    const entriesMax = Math.min(PAGE_ENTRIES, Math.max(ENTRIES_MIN, options.limit));
    const request = { target, selection, ...options, entriesMax, isShort: false };
    const mayBeShort = options.withPayloads && selection.after === undefined;
    const shortList = mayBeShort ? await readShortList(context, request) : undefined;
    const scan = shortList ?? (await readFittingPage(context, request));
    check?.(scan.collectionModified ?? 0);
    return toPage(scan, request);
  };
}

/** Most lists are a few small records, which need no sum of sizes. @returns undefined for any other list */
async function readShortList(context: Context, request: PageRequest): Promise<Scan | undefined> {
  const scan = await read(context, { ...request, entriesMax: SHORT_LIST_ENTRIES, isShort: true });
  const isLoaded = scan.entries.every(({ modified, payload }) => modified === null || payload !== null);
  return isLoaded && scan.isLast ? scan : undefined;
}

async function readFittingPage(context: Context, request: PageRequest): Promise<Scan> {
  const readEntries = (entriesMax: number) => read(context, { ...request, entriesMax });
  let scan = await readEntries(request.entriesMax);
  // Each attempt scans fewer entries than the last. A third is needed only if the records have grown meanwhile.
  for (let fitting = countFitting(scan); fitting !== undefined; fitting = countFitting(scan))
    scan = await (fitting > 1 ? readEntries(fitting) : context.largeReads.run(() => readEntries(1)));
  return scan;
}

/** @returns how many of the scanned entries fit in a page, or undefined if all do */
function countFitting({ sizes }: Scan): number | undefined {
  let bytes = 0;
  for (const [index, size] of sizes?.entries() ?? []) {
    bytes += size;
    if (bytes > LARGE_BYTES) return index;
  }
  return undefined;
}

async function read(context: Context, request: PageRequest): Promise<Scan> {
  return (await readWithAccessCheck(context, request.target, () => scanIndex(context, request)))[0];
}

/**
 * Sums the payload sizes in a covering index, and loads the records if they fit in a page or only one is scanned. A
 * window function could cut the page in the same statement, but its temporary tables cost more than a second statement.
 * @returns nothing if the user has no row
 */
async function scanIndex({ connection, clock }: Context, request: PageRequest): Promise<Scan[]> {
  const { target, selection, entriesMax, withPayloads, isShort } = request;
  const { ids, order, newer = -1, older = Number.MAX_SAFE_INTEGER } = selection;
  const { column, index, direction } = SORTS[order];
  const range = rangeOf(selection);
  const tables = `collections c straight_join records r force index (${ids === undefined ? index : 'primary'})`;
  const where = `where c.uid = ? and c.name = ? and r.collection = c.number ${range.text}`;
  const whereParameters = [target.uid, target.collection, ...range.parameters];
  const orderAndLimit = `order by ${column} ${direction}, r.id ${direction} limit ${entriesMax}`;
  const matches = `(r.expires is null or r.expires > ${clock()}) and r.modified > ${newer} and r.modified < ${older}`;
  const smallCollection = `c.bytes <= ${LARGE_BYTES}`;

  const mustSumSizes = withPayloads && !isShort && entriesMax > 1;
  const sizeRows = `(select if(${matches}, r.bytes, 0) as bytes from ${tables} ${where} ${orderAndLimit}) sizes`;
  const sizes = mustSumSizes ? `if(${smallCollection}, null, (select json_arrayagg(bytes) from ${sizeRows}))` : 'null';
  const fitsPage = mustSumSizes
    ? `and (${smallCollection} or (select sum(bytes) from ${sizeRows}) <= ${LARGE_BYTES})`
    : '';
  const sizeParameters = mustSumSizes ? whereParameters : [];

  // InnoDB reads every selected column of a row that it visits, so payloads come from a second look-up.
  const fitsShare = isShort ? `and (${smallCollection} or r.bytes <= ${LARGE_BYTES / entriesMax})` : '';
  const loaded = `left join records p force index (primary)
    on p.collection = c.number and p.id = if(${matches} ${fitsShare}, r.id, null)`;
  const payloadColumns = "p.sortindex, if(p.id is null, null, ifnull(convert(p.payload using utf8mb4), ''))";
  const rows = await query<Row>(
    connection.database,
    `select json_object('owner', u.owner, 'revokedBefore', u.revokedBefore, 'isReadOnly', ${IS_READ_ONLY} + 0,
         'collectionModified', c.modified, 'sizes', ${sizes}) as summary,
       null as id, null as value, null as modified, null as sortindex, null as payload
     from users u left join collections c on c.uid = u.uid and c.name = ? where u.uid = ?
     union all (select null, r.id, ${column}, if(${matches}, r.modified, null), ${withPayloads ? payloadColumns : 'null, null'}
     from ${tables} ${withPayloads ? loaded : ''} ${where} ${fitsPage} ${orderAndLimit})`,
    [...sizeParameters, target.collection, target.uid, ...whereParameters, ...sizeParameters],
  );
  const summary = rows.find((row) => row.summary !== null)?.summary;
  const found = rows.filter((row) => row.summary === null);
  return summary ? [{ ...summary, entries: found, isLast: found.length < entriesMax }] : [];
}

/** Returns the conditions that the index can seek to. */
function rangeOf({ ids, order, newer, older, after }: Selection): { text: string; parameters: Parameter[] } {
  const { column, comparison } = SORTS[order];
  const range = { text: '', parameters: [] as Parameter[] };
  const add = (condition: string, ...parameters: Parameter[]) => {
    range.text += ` and ${condition}`;
    range.parameters.push(...parameters);
  };
  if (ids !== undefined) add('r.id in (?)', ids);
  if (order !== 'index' && newer !== undefined) add('r.modified > ?', newer);
  if (order !== 'index' && older !== undefined) add('r.modified < ?', older);
  // MySQL does not seek to a row comparison.
  if (after !== undefined)
    add(`(${column} ${comparison} ? or (${column} = ? and r.id ${comparison} ?))`, after[0], ...after);
  return range;
}

function toPage({ entries, isLast }: Scan, { selection, limit }: PageRequest): Page {
  const sign = selection.order === 'oldest' ? 1 : -1;
  // SQL promises no order for a union. Ids are ASCII, so JavaScript orders them as MySQL does.
  entries.sort((a, b) => sign * (a.value - b.value || (a.id < b.id ? -1 : 1)));
  const records: StoredRecord[] = [];
  let next: Position | undefined;
  for (const entry of entries) {
    if (isPastEnd(entry, selection)) return { records, next: undefined };
    next = [entry.value, entry.id];
    const { id, modified, sortindex, payload } = entry;
    if (modified !== null) records.push({ id, modified, sortindex, payload: payload ?? '' });
    if (records.length === limit) return { records, next };
  }
  return { records, next: isLast ? undefined : next };
}
