/**
 * Loads and validates the environment definitions, so that other code can assume that they are valid. Recorded images
 * are AMIs that were built (baked) earlier and are listed in `recorded-images.json`. A "fault" is a validation error.
 */

import type * as z from 'zod';
import { withoutPlaceholders } from './baked-images.ts';
import { type BakeLocation, bakeLocations } from './derived.ts';
import { dev } from './dev.ts';
import { type Fault, faultLine, schemaFaults } from './faults.ts';
import { loadtest } from './loadtest.ts';
import { mysqltest } from './mysqltest.ts';
import { prod } from './prod.ts';
import recordedImages from './recorded-images.json' with { type: 'json' };
import { readReleaseFiles } from './releases.ts';
import type { EnvironmentLocation } from './rules/rule.ts';
import { brokenRules } from './rules.ts';
import {
  type Environment,
  environmentSchema,
  type RecordedImages,
  type RecordedReleases,
  recordedImagesSchema,
  recordedReleasesSchema,
} from './schema.ts';

const ENVIRONMENTS = [dev, loadtest, mysqltest, prod];

/** Thrown if environments violate the schema or a rule. The message has one line per error. */
export class EnvironmentsWrong extends Error {
  override readonly name = 'EnvironmentsWrong';
  constructor(errors: readonly string[]) {
    super(`invalid environment configuration:\n${errors.map((error) => `  ${error}`).join('\n')}`);
  }
}

export interface Environments {
  readonly environments: readonly Environment[];
  readonly recordedImages: RecordedImages;
  /** The settings and units that the recorded images support. */
  readonly releases: RecordedReleases;
}

/**
 * Loads all environments and their recorded images.
 * @throws EnvironmentsWrong that lists all validation errors.
 */
export function loadEnvironments(): Environments {
  return readEnvironments(ENVIRONMENTS, recordedImages);
}

/**
 * Loads one environment for an operator command, ignoring errors in other environments and in the recorded images.
 * @throws Error if the name is unknown, or EnvironmentsWrong that lists the environment's validation errors.
 */
export function loadEnvironment(name: string): Environment {
  return readEnvironment(ENVIRONMENTS, name);
}

/** Like `loadEnvironment`, for any list of definitions. */
export function readEnvironment(candidates: readonly unknown[], name: string): Environment {
  const matches = candidates.filter((candidate) => nameOf(candidate) === name);
  if (matches.length === 0)
    throw new Error(`environment: got "${name}", allowed: ${candidates.map(nameOf).join(', ')}`);
  throwIfInvalid(environmentFaults(matches));
  return environmentSchema.parse(matches[0]);
}

/**
 * Validates and parses environment definitions and recorded images.
 * @param releases the recorded releases. @default - read from `regions/releases` under the working directory
 * @throws EnvironmentsWrong that lists all validation errors.
 */
export function readEnvironments(
  candidates: readonly unknown[],
  recorded: unknown,
  releases: unknown = readReleaseFiles(process.cwd()),
): Environments {
  throwIfInvalid(environmentFaults(candidates, recorded, releases));
  return {
    environments: candidates.map((candidate) => environmentSchema.parse(candidate)),
    recordedImages: withoutPlaceholders(recordedImagesSchema.parse(recorded)),
    releases: recordedReleasesSchema.parse(releases),
  };
}

/**
 * Returns the accounts and regions that bake images. It does not need any recorded image.
 * @throws EnvironmentsWrong that lists all validation errors.
 */
export function loadBakeLocations(): readonly BakeLocation[] {
  return bakeLocations(loadEnvironmentsWithoutImages());
}

/**
 * Loads all environments for the bake commands, which must work even if the recorded images are invalid.
 * @throws EnvironmentsWrong that lists all validation errors.
 */
export function loadEnvironmentsWithoutImages(): readonly Environment[] {
  return readEnvironmentsWithoutImages(ENVIRONMENTS);
}

/** Like `loadEnvironmentsWithoutImages`, for any list of definitions. */
export function readEnvironmentsWithoutImages(candidates: readonly unknown[]): readonly Environment[] {
  throwIfInvalid(environmentFaults(candidates));
  return candidates.map((candidate) => environmentSchema.parse(candidate));
}

/**
 * Validates environment definitions and returns one `path: got value, rule` line per error.
 * @param recorded the recorded images. If omitted, their rules are skipped.
 * @param recordedReleases @default - read from `regions/releases` under the working directory
 */
export function environmentFaults(
  candidates: readonly unknown[],
  recorded?: unknown,
  recordedReleases: unknown = recorded === undefined ? {} : readReleaseFiles(process.cwd()),
): readonly string[] {
  const labels = candidates.map((_, index) => labelOf(candidates, index));
  const validated = candidates.map((candidate, index) => validate(labels[index] ?? '', candidate, environmentSchema));
  const images = recorded === undefined ? undefined : validate('recorded-images', recorded, recordedImagesSchema);
  const releases = validate('releases', recordedReleases, recordedReleasesSchema);
  const locations: readonly EnvironmentLocation[] = validated.flatMap(({ value }, index) =>
    value === undefined ? [] : [locationOf(labels[index] ?? '', value)],
  );
  return [
    ...validated.flatMap(({ faults }) => faults),
    ...(images?.faults ?? []),
    ...releases.faults,
    ...brokenRules({ locations }, images?.value && { recordedImages: images.value, releases: releases.value ?? {} }),
  ].map(faultLine);
}

function locationOf(label: string, environment: Environment): EnvironmentLocation {
  return { label, at: label, environment };
}

interface Validated<Value> {
  readonly faults: readonly Fault[];
  /** Undefined if the value has type errors, which prevent the rules from running. */
  readonly value: Value | undefined;
}

function validate<Schema extends z.ZodType>(
  label: string,
  candidate: unknown,
  schema: Schema,
): Validated<z.infer<Schema>> {
  const parsed = schema.safeParse(candidate);
  if (parsed.success) return { faults: [], value: parsed.data };
  const { faults, isShaped: hasValidTypes } = schemaFaults(label, candidate, parsed.error.issues);
  // The schemas transform nothing, so the rules can check the raw value as long as its types are correct.
  return { faults, value: hasValidTypes ? (candidate as z.infer<Schema>) : undefined };
}

/** Labels an environment in error messages: by name, or by index if the name is missing or a duplicate. */
function labelOf(candidates: readonly unknown[], index: number): string {
  const name = nameOf(candidates[index]);
  const isFirst = candidates.findIndex((candidate) => nameOf(candidate) === name) === index;
  return name !== undefined && isFirst ? name : `environments[${index}]`;
}

function nameOf(candidate: unknown): string | undefined {
  if (typeof candidate !== 'object' || candidate === null || !('name' in candidate)) return undefined;
  return typeof candidate.name === 'string' && candidate.name !== '' ? candidate.name : undefined;
}

function throwIfInvalid(faults: readonly string[]): void {
  if (faults.length > 0) throw new EnvironmentsWrong(faults);
}
