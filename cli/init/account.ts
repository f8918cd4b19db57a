/** Finds the values that depend on the AWS account. An option takes precedence over a lookup, and that over a question. */

import * as z from 'zod';
import { regionFacts } from '../../regions/aws-facts.ts';
import { type Environment, environmentSchema } from '../../regions/schema.ts';
import { security } from '../../regions/security.ts';
import { matchesRole } from '../account-setup/lock-out.ts';
import { type RegionNeeds, regionNeeds, type Topology } from './environment.ts';
import { findCaller, findHostedZones, findRole, findZones, hasTrail } from './lookups.ts';
import { domainName, lowerCase, oneOf, type Questions, splitList } from './questions.ts';

export interface AccountOptions {
  readonly account?: string;
  readonly hostedZoneId?: string;
  readonly hostedZoneName?: string;
  readonly zones?: readonly string[];
  readonly trail?: string;
  readonly operatorRoles?: readonly string[];
  readonly deployerRoles?: readonly string[];
}

/** The earlier answers, each undefined if it was invalid. */
interface Known {
  readonly domain: string | undefined;
  readonly topology: Topology | undefined;
  readonly others: readonly Environment[];
}

/** Returns undefined without credentials, or if the lookup fails. */
type LookUp = <Value>(what: string, find: (callerArn: string) => Promise<Value>) => Promise<Value | undefined>;
type Context = { readonly questions: Questions; readonly options: AccountOptions; readonly lookUp: LookUp };

const FIELDS = environmentSchema.shape;
const accountId = z.string().overwrite((text) => text.replace(/[ -]/g, ''));
const hostedZoneId = z.string().overwrite((text) => text.trim().toUpperCase().replace('/HOSTEDZONE/', ''));
const roleNames = z
  .string()
  .transform((text) => splitList(text).map((role) => role.replace(/^arn:.*?:role\//, '')))
  .pipe(security.shape.roles.unwrap().shape.operators);

export async function askAccount(questions: Questions, options: AccountOptions, { domain, topology, others }: Known) {
  const region = topology?.regions[0] ?? 'us-east-1';
  const isOffline = options.account && options.hostedZoneId && options.zones;
  const caller = isOffline ? undefined : await questions.lookUp('the account', findCaller(region));
  const account = await questions.ask('--account', options.account ?? caller?.account, {
    text: 'AWS account id',
    schema: accountId
      .pipe(FIELDS.account)
      .refine((id) => id === (caller?.account ?? id), `${caller?.account}, the account of your credentials`),
  });
  // The lookups need the earlier answers, and the options that they replace should not be reported as missing.
  if (caller && (domain === undefined || topology === undefined)) return {};
  const lookUp: LookUp = async (what, find) => caller && questions.lookUp(what, find(caller.arn));
  const context = { questions, options, lookUp };
  const publicZone = await askHostedZone(context, domain ?? '');
  const { zones, lacksSes } = await askZones(context, topology ? regionNeeds(topology) : []);
  const isTrailKnown = others.some((other) => other.account === account && other.security?.trail !== undefined);
  const trail = await chooseTrail(context, region, isTrailKnown);
  // A box keeps its secrets on its volume, and runs its dbwriter beside the other services.
  if (topology === undefined || topology.size === 'box') return { account, publicZone, zones, security: { trail } };
  const roles = await chooseRoles(context);
  return { account, publicZone, zones, security: { trail, isolateDbwriters: !lacksSes, roles } };
}

async function chooseTrail({ questions, options, lookUp }: Context, region: string, isTrailKnown: boolean) {
  const exists = isTrailKnown || (await lookUp('the trails', () => hasTrail(region)));
  return questions.check('--trail', options.trail ?? (exists ? 'existing' : 'create'), oneOf('create', 'existing'));
}

async function askHostedZone({ questions, options, lookUp }: Context, domain: string) {
  const found = await lookUp('the hosted zone', () => findHostedZones(domain));
  if (found?.length === 0) {
    questions.errors.push(`--domain: no public hosted zone of the account contains ${domain}; create one in Route 53`);
    return undefined;
  }
  const [closest, next] = found ?? [];
  const choices = found?.map((zone) => `${zone.id} (${zone.name})`).join(' or ');
  const foundId = closest?.name === next?.name ? undefined : closest?.id;
  const id = await questions.ask('--hosted-zone-id', options.hostedZoneId ?? foundId, {
    text: `Route 53 hosted zone id${choices ? `: ${choices}` : ''}`,
    schema: hostedZoneId
      .refine((given) => found?.some((zone) => zone.id === given) ?? true, choices)
      .pipe(FIELDS.publicZone.shape.id),
  });
  const parent = domainName.refine((zone) => `.${domain || zone}`.endsWith(`.${zone}`), `${domain} or a parent domain`);
  const givenName = found?.find((zone) => zone.id === id)?.name ?? options.hostedZoneName;
  const name = (await questions.check('--hosted-zone-name', givenName, parent)) ?? domain;
  if (name !== domain)
    questions.note(
      `The environment uses all of the hosted zone ${name}: it sends email from that domain, and allows redirects to every host in it. To limit that, create a hosted zone for ${domain} first.`,
    );
  return { id, name };
}

async function askZones({ questions, options, lookUp }: Context, needs: readonly RegionNeeds[]) {
  const found = options.zones ? undefined : await lookUp('the zones', () => Promise.all(needs.map(findZones)));
  const given = options.zones ?? found?.flatMap(({ zones }) => zones.map(({ name, id }) => `${name}=${id}`));
  // A witness has no dbwriters.
  const lacksSes = found?.slice(0, 2).some((one) => one.lacksSes);
  if (lacksSes) questions.note('security.isolateDbwriters is off, because AWS lacks a suitable VPC endpoint for SES.');
  const wanted = needs.map(({ region, zoneCount }) => `${zoneCount} in ${region}`).join(', ') || 'for each region';
  const pairs = lowerCase.transform((text) =>
    [...new Set(splitList(text))].map((pair) => ({ name: pair.split('=')[0] ?? '', id: pair.split('=')[1] ?? '' })),
  );
  const hasEnough = (zones: z.infer<typeof pairs>, { region, zoneCount }: RegionNeeds) =>
    zones.filter(({ name, id }) => name.slice(0, -1) === region && regionFacts(region).zoneIds.includes(id)).length >=
    zoneCount;
  const chosen = await questions.ask('--zones', given?.join(), {
    text: `Availability Zones as NAME=ID (${wanted})`,
    schema: pairs.refine(
      (zones) => zones.length > 0 && needs.every((one) => hasEnough(zones, one)),
      `NAME=ID pairs such as us-east-1a=use1-az1 (${wanted}); aws ec2 describe-availability-zones lists them`,
    ),
  });
  return { zones: chosen, lacksSes };
}

/** The secret policies deny every role that is not listed, so the caller's role is always included. */
async function chooseRoles({ questions, options, lookUp }: Context) {
  const ownRole = await lookUp('your role', findRole);
  const operators = await questions.check('--operator-roles', options.operatorRoles?.join() ?? ownRole, roleNames);
  const deployers = (await questions.check('--deployer-roles', options.deployerRoles?.join(), roleNames)) ?? [];
  if (operators === undefined) {
    if (deployers.length > 0 && !options.operatorRoles)
      questions.errors.push('--deployer-roles: needs --operator-roles');
    questions.note('The secrets have no resource policies until you set security.roles to your IAM roles.');
    return undefined;
  }
  if (ownRole === undefined) questions.note('Only the roles in security.roles can deploy this environment.');
  else if (![...operators, ...deployers].some((role) => matchesRole(role, ownRole))) deployers.push(ownRole);
  return deployers.length > 0 ? { operators, deployers } : { operators };
}
