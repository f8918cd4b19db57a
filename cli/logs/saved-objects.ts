/** The saved objects for OpenSearch Dashboards: index pattern, saved searches, tables and dashboard. */

import { LINES_INDEX } from '../../app/platform/log-fields.ts';
import { VIEWS, type View } from './views.ts';

export interface SavedObject {
  readonly type: 'index-pattern' | 'search' | 'visualization' | 'dashboard';
  readonly id: string;
  readonly attributes: Readonly<Record<string, unknown>>;
  readonly references: readonly { readonly name: string; readonly type: SavedObject['type']; readonly id: string }[];
}

/** Maximum rows per table. */
const TABLE_ROWS_MAX = 20;
/** A dashboard has 48 columns, so two panels fit side by side. */
const PANEL_SIZE = { w: 24, h: 12 };
const INDEX_REFERENCE_NAME = 'kibanaSavedObjectMeta.searchSourceJSON.index';
const INDEX_PATTERN_REFERENCE = { name: INDEX_REFERENCE_NAME, type: 'index-pattern', id: LINES_INDEX } as const;

/** Returns the objects in dependency order. */
export function savedObjects(): readonly SavedObject[] {
  const pattern: SavedObject = {
    type: 'index-pattern',
    id: LINES_INDEX,
    // Dashboards discovers the fields itself.
    attributes: { title: `${LINES_INDEX}-*`, timeFieldName: 'time' },
    references: [],
  };
  return [pattern, ...VIEWS.map(savedSearch), ...VIEWS.map(table), dashboard()];
}

function savedSearch(view: View): SavedObject {
  return {
    type: 'search',
    id: idOf(view),
    attributes: {
      title: view.runbookEntry,
      description: '',
      hits: 0,
      columns: ['msg', ...view.columns],
      sort: [['time', 'desc']],
      version: 1,
      kibanaSavedObjectMeta: searchSource(view),
    },
    references: [INDEX_PATTERN_REFERENCE],
  };
}

function table(view: View): SavedObject {
  const title = `${view.runbookEntry}: lines by ${view.countBy.join(' and ')}`;
  const count = { id: '1', enabled: true, type: 'count', schema: 'metric', params: {} };
  const termsParams = {
    size: TABLE_ROWS_MAX,
    order: 'desc',
    orderBy: '1',
    missingBucket: true,
    missingBucketLabel: '-',
  };
  const buckets = view.countBy.map((field, index) => ({
    id: String(index + 2),
    enabled: true,
    type: 'terms',
    schema: 'bucket',
    params: { field, ...termsParams },
  }));
  return {
    type: 'visualization',
    id: idOf(view),
    attributes: {
      title,
      description: '',
      version: 1,
      uiStateJSON: '{}',
      visState: JSON.stringify({ title, type: 'table', params: { perPage: 10 }, aggs: [count, ...buckets] }),
      kibanaSavedObjectMeta: searchSource(view),
    },
    references: [INDEX_PATTERN_REFERENCE],
  };
}

function dashboard(): SavedObject {
  const panels = VIEWS.map((_, index) => ({
    panelIndex: String(index),
    panelRefName: panelName(index),
    version: '7.10.0',
    embeddableConfig: {},
    gridData: {
      ...PANEL_SIZE,
      x: (index % 2) * PANEL_SIZE.w,
      y: Math.floor(index / 2) * PANEL_SIZE.h,
      i: String(index),
    },
  }));
  return {
    type: 'dashboard',
    id: LINES_INDEX,
    attributes: {
      title: 'Runbook queries',
      description: 'One table per runbook entry that uses logs. The saved search of the same name shows the lines.',
      hits: 0,
      version: 1,
      panelsJSON: JSON.stringify(panels),
      optionsJSON: JSON.stringify({ hidePanelTitles: false, useMargins: true }),
      timeRestore: true,
      timeFrom: 'now-1h',
      timeTo: 'now',
      kibanaSavedObjectMeta: { searchSourceJSON: JSON.stringify({ query: lucene(''), filter: [] }) },
    },
    references: VIEWS.map((view, index) => ({ name: panelName(index), type: 'visualization', id: idOf(view) })),
  };
}

function panelName(index: number): string {
  return `panel_${index}`;
}

function idOf({ id }: View): string {
  return `${LINES_INDEX}-${id}`;
}

function searchSource({ query }: View) {
  return { searchSourceJSON: JSON.stringify({ indexRefName: INDEX_REFERENCE_NAME, query: lucene(query), filter: [] }) };
}

function lucene(query: string) {
  return { query, language: 'lucene' };
}
