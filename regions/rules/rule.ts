/**
 * Types and helpers for the rules that validate environment definitions. A location is a configuration value together
 * with its path for error messages.
 */

import { servingRegions } from '../derived.ts';
import type { Environment, RecordedImages, RecordedReleases, Region, RingNode, TwoRegions, Zone } from '../schema.ts';

/** An environment and its path in error messages. */
export interface EnvironmentLocation {
  /** The environment's unique label, for example `prod`. */
  readonly label: string;
  /** The path of the current value, for example `prod.regions[0]`. */
  readonly at: string;
  readonly environment: Environment;
}

/** The input to rules. Values have the correct types but may violate other schema constraints. */
export interface Candidates {
  readonly locations: readonly EnvironmentLocation[];
}

/** The recorded images and releases. */
export interface WithImages {
  readonly recordedImages: RecordedImages;
  readonly releases: RecordedReleases;
}

export type CandidatesWithImages = Candidates & WithImages;

/** A rule violation. `got` is undefined for a missing value, and `allowed` describes the valid values. */
export interface Breach {
  readonly path: string;
  readonly got: unknown;
  readonly allowed?: string;
}

export interface Rule<Input extends Candidates = Candidates> {
  readonly id: string;
  /** The requirement as it appears in the error message, without a final period. */
  readonly rule: string;
  readonly check: (candidates: Input) => readonly Breach[];
}

interface RegionLocation extends EnvironmentLocation {
  readonly region: Region;
}

interface ZoneLocation extends RegionLocation {
  readonly zone: Zone;
}

export interface RingNodeLocation extends RegionLocation {
  readonly node: RingNode;
}

export interface TwoRegionsLocation extends EnvironmentLocation {
  readonly twoRegions: TwoRegions;
}

/** Every region; `at` is for example `prod.regions[0]`. */
export function regionLocations({ locations }: Candidates): readonly RegionLocation[] {
  return locations.flatMap((location) =>
    location.environment.regions.map((region, index) => ({
      ...location,
      at: `${location.at}.regions[${index}]`,
      region,
    })),
  );
}

/** Every serving region of every `twoRegions` environment. */
export function servingLocations(candidates: Candidates): readonly RegionLocation[] {
  return regionLocations(candidates).filter(
    ({ environment, region }) => environment.kind === 'cluster' && servingRegions(environment).includes(region),
  );
}

/** Every zone; `at` is for example `prod.regions[0].zones[1]`. */
export function zoneLocations(candidates: Candidates): readonly ZoneLocation[] {
  return regionLocations(candidates).flatMap((location) =>
    location.region.zones.map((zone, index) => ({ ...location, at: `${location.at}.zones[${index}]`, zone })),
  );
}

/** Every Cassandra node; `at` is for example `prod.regions[0].ringNodes[1]`. */
export function ringNodeLocations(candidates: Candidates): readonly RingNodeLocation[] {
  return regionLocations(candidates).flatMap((location) =>
    location.region.ringNodes.map((node, index) => ({ ...location, at: `${location.at}.ringNodes[${index}]`, node })),
  );
}

/** Every `twoRegions` environment; `at` is for example `prod.shape.twoRegions`. */
export function twoRegionsLocations({ locations }: Candidates): readonly TwoRegionsLocation[] {
  return locations.flatMap((location) => {
    const { kind, shape } = location.environment;
    return kind === 'cluster'
      ? [{ ...location, at: `${location.at}.shape.twoRegions`, twoRegions: shape.twoRegions }]
      : [];
  });
}

/** Returns the items whose key duplicates an earlier item's key. */
export function repeated<Item>(items: readonly Item[], keyOf: (item: Item) => string): readonly Item[] {
  const seen = new Set<string>();
  return items.filter((item) => {
    const key = keyOf(item);
    const isDuplicate = seen.has(key);
    seen.add(key);
    return isDuplicate;
  });
}
