/**
 * Finds unresolved context lookups, such as `StringParameter.valueFromLookup`. Until the CDK CLI has cached a lookup's
 * result, the app gets a dummy value, and the assembly's manifest lists the lookup as `missing`.
 */

import * as z from 'zod';

export const missingLookupSchema = z.object({
  key: z.string(),
  provider: z.string(),
  /** The query, and `dummyValue`. */
  props: z.record(z.string(), z.unknown()).default({}),
});
export type MissingLookup = z.infer<typeof missingLookupSchema>;

interface SearchedStack {
  readonly name: string;
  readonly template: unknown;
  readonly tags: unknown;
}

/** The manifest lacks the dummy value of `Vpc.fromLookup`. These are the constants of aws-cdk-lib/aws-ec2. */
const DUMMY_VPC = /\b(vpc-12345|[sp]-(12345|67890)|rtb-(12345|[56]7890)[sp]|dummy1[ab]|1\.2\.3\.4\/5)\b/;
/** Parts of a dummy value that remain if the app cuts it, or if the CDK resolves a token in it. */
const DUMMY_PARTS = /dummy-value-for|DUMMY_ARN/g;
/** Fields of a dummy database or load balancer that real templates contain too. */
const ORDINARY_FIELD = /^(\d+|dualstack)$/;

/**
 * Whether the app chose the dummy value, as in `valueFromLookup(stack, '/stage', 'prod')`. Such a value may occur in a
 * template by coincidence.
 */
export function hasAppDefault({ provider, props: { dummyValue } }: MissingLookup): boolean {
  return typeof dummyValue === 'string' && provider !== 'ami' && !dummyValue.startsWith('dummy-value-for-');
}

/** Replaces each dummy value with a marker that occurs in no template by coincidence. */
export function withMarkers(lookups: readonly MissingLookup[]): readonly MissingLookup[] {
  return lookups.map((lookup, index) => ({ ...lookup, props: { dummyValue: `unresolvedlookup${index}` } }));
}

/**
 * A lookup belongs to the stack that made it, but its value can reach any stack, so this searches for the values.
 * @returns the error message, or undefined if no stack contains a dummy value.
 */
export function explainDummyValues(
  lookups: readonly MissingLookup[],
  stacks: readonly SearchedStack[],
): string | undefined {
  if (lookups.length === 0) return undefined;
  const texts = stacks.map(({ name, template, tags }) => ({ name, text: asJson([template, tags]) }));
  const findings = lookups.flatMap((lookup) => {
    const patterns = lookup.provider === 'vpc-provider' ? [DUMMY_VPC] : dummyValuesOf(lookup).map(wholeWord);
    const [first, ...others] = texts.filter(({ text }) => patterns.some((pattern) => pattern.test(text)));
    if (first === undefined) return [];
    return [`  ${lookup.key} (in ${first.name}${others.length === 0 ? '' : ` and ${others.length} more`})`];
  });
  if (findings.length === 0) return undefined;
  return [
    "the templates contain the CDK's dummy value of an unresolved context lookup:",
    ...findings,
    'Run `npx cdk synth` with credentials for the account of the lookup, and commit cdk.context.json.',
  ].join('\n');
}

function dummyValuesOf({ props: { dummyValue, ...query } }: MissingLookup): readonly string[] {
  // A dummy hosted zone repeats the name that was asked for.
  const isDummyField = (value: string) => !ORDINARY_FIELD.test(value) && !stringsIn(query).includes(value);
  const values = typeof dummyValue === 'string' ? [dummyValue] : stringsIn(dummyValue).filter(isDummyField);
  return values.flatMap((value) => [value, ...(value.match(DUMMY_PARTS) ?? [])]).filter((value) => value !== '');
}

/** `ami-1234` must not match a real id that starts with it. */
function wholeWord(text: string): RegExp {
  const literal = asJson(text).slice(1, -1).replace(/\W/g, '\\$&');
  return new RegExp(`(?<![A-Za-z0-9])${literal}(?![A-Za-z0-9])`);
}

/** The `n` of an escaped newline would join the next word. */
function asJson(value: unknown): string {
  return JSON.stringify(value).replaceAll('\\n', ' ');
}

function stringsIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(stringsIn) : [];
}
