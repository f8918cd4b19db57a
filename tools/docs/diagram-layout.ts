/**
 * Computes the positions in docs/aws/topology.svg with the ELK graph layout library: first within each region, then the
 * regions side by side.
 */

import elk from 'elkjs/lib/elk.bundled.js';
import type { ElkExtendedEdge, ElkNode } from 'elkjs/lib/elk-api.js';
import type { Arrow, Component, DiagramGraph, DiagramRegion } from './diagram-graph.ts';

export interface Box {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Line {
  readonly arrow: Arrow;
  readonly points: readonly Point[];
  readonly label: { readonly text: string } & Box;
  readonly bothWays: boolean;
}

export interface PlacedComponent extends Box {
  readonly part: Component;
}

export interface PlacedRegion extends Box {
  readonly region: DiagramRegion;
  readonly parts: readonly PlacedComponent[];
  readonly lines: readonly Line[];
}

interface Layout {
  readonly width: number;
  readonly height: number;
  readonly regions: readonly PlacedRegion[];
  /** Cross-region lines. */
  readonly lines: readonly Line[];
}

const PART_WIDTH = 258;
const LONG_TITLE_WIDTH = 280;
const PART_HEIGHT = 88;
const CASSANDRA_NODE_WIDTH = 104;
const CASSANDRA_HEIGHT = 112;
const REGION_HEADER_HEIGHT = 44;
const REGION_PADDING = 18;
const LABEL_HEIGHT = 16;
const LETTER_WIDTH = 6.3;

/** Edge labels shown next to the port, keyed by `SOURCE DESTINATION`. */
const EDGE_LABELS: Readonly<Record<string, string>> = {
  'webhead keysigner': 'sign',
  'webhead dbwriter': 'write',
  'webhead Cassandra': 'read',
  'tokenserver dbwriter': 'write',
  'tokenserver Cassandra': 'read',
  'dbwriter Cassandra': 'read and write',
  'Cassandra Cassandra': 'replication',
  'webhead MySQL': 'read',
  'tokenserver MySQL': 'read',
  'dbwriter MySQL': 'read and write',
  'syncstorage Sync database': 'read and write',
  'MySQL MySQL': 'asynchronous storage replication by RDS, from the region that has the writer',
  'log routers OpenSearch': 'logs',
};

const SHARED_OPTIONS = {
  'elk.algorithm': 'layered',
  'elk.edgeRouting': 'ORTHOGONAL',
  'elk.layered.considerModelOrder.strategy': 'NODES_AND_EDGES',
  'elk.layered.nodePlacement.strategy': 'NETWORK_SIMPLEX',
  'elk.layered.crossingMinimization.forceNodeModelOrder': 'true',
  'elk.randomSeed': '1',
  'elk.edgeLabels.placement': 'CENTER',
};

export async function layOut({ regions, arrows }: DiagramGraph): Promise<Layout> {
  const engine = new elk.default();
  const placedRegions = await Promise.all(regions.map((region) => layOutRegion(engine, region, arrows)));
  const [primary, second, witness] = [...placedRegions].sort(
    (left, right) =>
      right.region.parts.length - left.region.parts.length || (left.region.name < right.region.name ? -1 : 1),
  );
  // Serving regions get the same height, with the witness region between them.
  const height = Math.max(...placedRegions.map((placed) => placed.height));
  const orderedRegions = [
    ...(primary === undefined ? [] : [{ ...primary, height }]),
    ...(witness === undefined ? [] : [witness]),
    ...(second === undefined ? [] : [{ ...mirrored(second), height }]),
  ];
  return layOutRegions(engine, orderedRegions, arrows);
}

type Engine = InstanceType<typeof elk.default>;

/** Sync storage gets a column of its own on the outer side, where no cross-region arrow passes. */
async function layOutRegion(engine: Engine, region: DiagramRegion, arrows: readonly Arrow[]): Promise<PlacedRegion> {
  const syncParts = region.parts.filter(({ name }) => name === 'syncstorage' || name === 'Sync database');
  const otherParts = region.parts.filter((component) => !syncParts.includes(component));
  const main = await layOutParts(engine, { ...region, parts: otherParts }, arrows);
  if (syncParts.length === 0) return main;
  const sync = await layOutParts(engine, { ...region, parts: syncParts }, arrows);
  const shift = <Placed extends Point>(placed: Placed): Placed => ({ ...placed, x: placed.x + sync.width });
  const lines = main.lines.map((line) => ({ ...line, label: shift(line.label), points: line.points.map(shift) }));
  return {
    ...main,
    width: sync.width + main.width,
    parts: [...sync.parts, ...main.parts.map(shift)],
    lines: [...sync.lines, ...lines],
  };
}

async function layOutParts(engine: Engine, region: DiagramRegion, arrows: readonly Arrow[]): Promise<PlacedRegion> {
  const logSender = region.parts.some(({ name }) => name === 'Cassandra') ? 'Cassandra' : 'dbwriter';
  const localArrows = arrows.filter(
    ({ fromRegion, toRegion, from, to }) =>
      fromRegion === region.name &&
      toRegion === region.name &&
      [from, to].every((end) => region.parts.some(({ name }) => name === end)) &&
      !(to === 'log routers' && from !== logSender),
  );
  // An edge that is not drawn puts the log routers below MySQL, so that cross-region arrows pass through neither.
  const hiddenEdges = region.parts
    .filter(({ name }) => name === 'MySQL')
    .map(({ name }) => ({ id: 'hidden', sources: [name], targets: ['log routers'] }));
  const laidOut: ElkNode = await engine.layout({
    id: region.name,
    layoutOptions: {
      ...SHARED_OPTIONS,
      'elk.direction': 'DOWN',
      'elk.spacing.nodeNode': '26',
      'elk.layered.spacing.nodeNodeBetweenLayers': '30',
      'elk.padding': `[top=${REGION_HEADER_HEIGHT},left=${REGION_PADDING},bottom=${REGION_PADDING},right=${REGION_PADDING}]`,
    },
    children: region.parts.map((part) => ({ id: part.name, ...sizeOf(part) })),
    edges: localArrows
      .map((arrow, index) => edge(String(index), { from: arrow.from, to: arrow.to }, labelOf(arrow)))
      .concat(hiddenEdges),
  });
  return {
    region,
    ...boxOf(laidOut),
    parts: (laidOut.children ?? []).map((child, index) => ({ part: part(region, index), ...boxOf(child) })),
    lines: (laidOut.edges ?? [])
      .slice(0, localArrows.length)
      .map((elkEdge, index) => lineOf(elkEdge, localArrows[index], false)),
  };
}

async function layOutRegions(
  engine: Engine,
  orderedRegions: readonly PlacedRegion[],
  arrows: readonly Arrow[],
): Promise<Layout> {
  const regionIndex = (name: string) => orderedRegions.findIndex(({ region }) => region.name === name);
  // Two opposite arrows are drawn as one line, from left to right.
  // Commands to the other region's dbwriters would cross the components, so a note describes them instead.
  const crossRegionArrows = arrows.filter(
    ({ fromRegion, from, toRegion, to }) =>
      fromRegion !== toRegion && to !== 'dbwriter' && (from !== to || regionIndex(fromRegion) < regionIndex(toRegion)),
  );
  const isForward = ({ fromRegion, toRegion }: Arrow) => regionIndex(fromRegion) < regionIndex(toRegion);
  const laidOut: ElkNode = await engine.layout({
    id: 'regions',
    layoutOptions: {
      ...SHARED_OPTIONS,
      'elk.direction': 'RIGHT',
      'elk.layered.nodePlacement.strategy': 'BRANDES_KOEPF',
      'elk.spacing.edgeNode': '24',
      'elk.layered.spacing.nodeNodeBetweenLayers': '40',
      'elk.padding': '[top=0,left=0,bottom=0,right=0]',
    },
    children: orderedRegions.map((placed) => ({
      id: placed.region.name,
      width: placed.width,
      height: placed.height,
      layoutOptions: { 'elk.portConstraints': 'FIXED_POS' },
      ports: portsOf(placed, crossRegionArrows, isForward),
    })),
    edges: crossRegionArrows.map((arrow, index) => {
      const ends = { from: `${index} from`, to: `${index} to` };
      const drawn = edge(String(index), isForward(arrow) ? ends : { from: ends.to, to: ends.from }, labelOf(arrow));
      // Keep the replication arrows straight, which aligns the serving regions.
      return { ...drawn, layoutOptions: { 'elk.layered.priority.straightness': arrow.from === arrow.to ? '10' : '1' } };
    }),
  });
  const boxes = (laidOut.children ?? []).map(boxOf);
  const regions = orderedRegions.map((placed, index) => moved(placed, boxes[index]));
  const lines = (laidOut.edges ?? []).map((elkEdge, index) => {
    const arrow = crossRegionArrows[index];
    const line = lineOf(elkEdge, arrow, arrow?.from === arrow?.to);
    const isDrawnForward = arrow !== undefined && isForward(arrow);
    return extendToParts(isDrawnForward ? line : { ...line, points: line.points.toReversed() }, regions);
  });
  return { width: laidOut.width ?? 0, height: laidOut.height ?? 0, regions, lines };
}

/**
 * Places the ELK ports of cross-region arrows: level with their component, evenly spaced, on the side that faces the
 * peer.
 */
function portsOf(
  { region, parts, width }: PlacedRegion,
  crossRegionArrows: readonly Arrow[],
  isForward: (arrow: Arrow) => boolean,
) {
  const ends = crossRegionArrows.flatMap((arrow, index) => [
    { id: `${index} from`, region: arrow.fromRegion, part: arrow.from, isRight: isForward(arrow) },
    { id: `${index} to`, region: arrow.toRegion, part: arrow.to, isRight: !isForward(arrow) },
  ]);
  const regionEnds = ends.filter((end) => end.region === region.name);
  return regionEnds.map(({ id, part: name, isRight }) => {
    const endsOnSameSide = regionEnds.filter((end) => end.part === name && end.isRight === isRight);
    const box = parts.find((placed) => placed.part.name === name);
    const heightFraction = (endsOnSameSide.findIndex((end) => end.id === id) + 1) / (endsOnSameSide.length + 1);
    return {
      id,
      x: isRight ? width : 0,
      y: (box?.y ?? 0) + (box?.height ?? 0) * heightFraction,
      width: 0,
      height: 0,
      layoutOptions: { 'elk.port.side': isRight ? 'EAST' : 'WEST' },
    };
  });
}

/** Mirrors a region horizontally, to shorten the arrows between the two serving regions. */
function mirrored({ parts, lines, width, ...placed }: PlacedRegion): PlacedRegion {
  const flip = <Flat extends Box>(box: Flat): Flat => ({ ...box, x: width - box.x - box.width });
  return {
    ...placed,
    width,
    parts: parts.map(flip),
    lines: lines.map((line) => ({
      ...line,
      label: flip(line.label),
      points: line.points.map(({ x, y }) => ({ x: width - x, y })),
    })),
  };
}

/** Extends a line from the region borders to the components that it connects. */
function extendToParts({ points, ...line }: Line, regions: readonly PlacedRegion[]): Line {
  const { arrow } = line;
  const sideOf = (name: string, part: string, { x, y }: Point): Point => {
    const region = regions.find((placed) => placed.region.name === name);
    const box = region?.parts.find((placed) => placed.part.name === part);
    if (region === undefined || box === undefined) throw new RangeError(`${name} has no ${part}`);
    const left = region.x + box.x;
    return { x: Math.abs(x - region.x) < 1 ? left : left + box.width, y };
  };
  const first = points[0];
  const last = points.at(-1);
  if (first === undefined || last === undefined) throw new RangeError('an arrow has no points');
  const start = sideOf(arrow.fromRegion, arrow.from, first);
  return { ...line, points: [start, ...points, sideOf(arrow.toRegion, arrow.to, last)] };
}

function edge(id: string, { from, to }: { from: string; to: string }, text: string): ElkExtendedEdge {
  const width = Math.ceil(text.length * LETTER_WIDTH) + 8;
  return { id, sources: [from], targets: [to], labels: [{ text, width, height: LABEL_HEIGHT }] };
}

function lineOf({ sections, labels }: ElkExtendedEdge, arrow: Arrow | undefined, bothWays: boolean): Line {
  const [section] = sections ?? [];
  const [label] = labels ?? [];
  if (arrow === undefined || section === undefined || label === undefined)
    throw new RangeError('an arrow was not laid out');
  const points = [section.startPoint, ...(section.bendPoints ?? []), section.endPoint].map(({ x, y }) => ({ x, y }));
  return { arrow, points, bothWays, label: { text: labelOf(arrow), ...boxOf(label) } };
}

function labelOf({ from, to, ports, fromRegion, toRegion }: Arrow): string {
  // Within a region, one arrow represents all log senders.
  const lines = fromRegion === toRegion ? 'logs of all instances' : 'logs';
  return [ports.join(', '), to === 'log routers' ? lines : (EDGE_LABELS[`${from} ${to}`] ?? '')].join(' ').trim();
}

function sizeOf({ name, zones }: Component) {
  if (name === 'Sync database') return { width: LONG_TITLE_WIDTH, height: PART_HEIGHT };
  if (name !== 'Cassandra') return { width: PART_WIDTH, height: PART_HEIGHT };
  return { width: Math.max(zones.length * (CASSANDRA_NODE_WIDTH + 10) + 14, 150), height: CASSANDRA_HEIGHT };
}

function part({ parts }: DiagramRegion, index: number): Component {
  const component = parts[index];
  if (component === undefined) throw new RangeError(`the layout contains unknown component ${index}`);
  return component;
}

function moved(placed: PlacedRegion, box: Box | undefined): PlacedRegion {
  return { ...placed, x: box?.x ?? 0, y: box?.y ?? 0 };
}

function boxOf({ x = 0, y = 0, width = 0, height = 0 }: Partial<Pick<ElkNode, 'x' | 'y' | 'width' | 'height'>>): Box {
  return { x, y, width, height };
}
