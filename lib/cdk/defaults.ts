/** Completes the short definition of an environment that `picl-idp/cdk` accepts. */

import { hash } from 'node:crypto';
import type { EnvironmentConfig } from '../../regions/schema.ts';

type RegionConfig = EnvironmentConfig['regions'][number];
type ZoneConfig = RegionConfig['zones'][number];

export interface ZoneProps extends Omit<ZoneConfig, 'slot'> {
  /** Determines the zone's subnet ranges. @default - the number in the zone's id, minus 1 */
  readonly slot?: number;
}

export interface RegionProps extends Pick<RegionConfig, 'name'> {
  /** The VPC's address range. @default - a /16 within 10.100 to 10.255, chosen by the environment's and region's names */
  readonly cidr?: string;
  readonly zones: readonly ZoneProps[];
  /** The region's Cassandra nodes. @default [] */
  readonly ringNodes?: RegionConfig['ringNodes'];
}

type DerivedField = 'regions' | 'accountsName' | 'tokensName' | 'mail' | 'images' | 'keepsData' | 'budgetDollarsAMonth';

/** An `EnvironmentConfig` in which the fields with a default may be omitted. */
export interface EnvironmentProps extends Omit<EnvironmentConfig, DerivedField> {
  /** The first region is the primary. */
  readonly regions: readonly RegionProps[];
  /** It is part of each Sync user's name, so keep it once users sync. @default - `accounts.` and the hosted zone's domain */
  readonly accountsName?: string;
  /** @default - `tokens.` and the hosted zone's domain */
  readonly tokensName?: string;
  /** @default - SES, from `accounts@` and the hosted zone's domain */
  readonly mail?: EnvironmentConfig['mail'] | (Omit<SesMail, 'sender'> & Partial<Pick<SesMail, 'sender'>>);
  /** @default - `built` for a box, and otherwise `recorded` */
  readonly images?: EnvironmentConfig['images'];
  /** Whether data is backed up, and outlives its stacks. @default true */
  readonly keepsData?: boolean;
  /** The monthly AWS budget, which only sends notifications. @default - 50 for a box, and otherwise required */
  readonly budgetDollarsAMonth?: number;
}

type SesMail = Extract<EnvironmentConfig['mail'], { via: 'ses' }>;

const BOX_BUDGET_DOLLARS = 50;
const NETWORK_MIN = 100;
const NETWORK_MAX = 255;

/**
 * No default depends on an order or on another environment, because a changed network replaces the resources in it.
 * For the same reason, these formulas must never change. Invalid values are passed on, for the schema to report.
 */
export function withDefaults(props: EnvironmentProps): unknown {
  const domain = props?.publicZone?.name;
  if (typeof domain !== 'string') return props;
  const isBox = 'oneMachine' in Object(props.shape);
  const { mail = { via: 'ses' }, regions } = props;
  return {
    ...props,
    regions: Array.isArray(regions) ? regions.map((region) => completeRegion(props.name, region)) : regions,
    accountsName: props.accountsName ?? `accounts.${domain}`,
    tokensName: props.tokensName ?? `tokens.${domain}`,
    mail: mail?.via === 'ses' ? { ...mail, sender: mail.sender ?? `accounts@${domain}` } : mail,
    images: props.images ?? (isBox ? 'built' : 'recorded'),
    keepsData: props.keepsData ?? true,
    budgetDollarsAMonth: props.budgetDollarsAMonth ?? (isBox ? BOX_BUDGET_DOLLARS : undefined),
  };
}

function completeRegion(environment: string, region: RegionProps): unknown {
  if (!Array.isArray(region?.zones)) return region;
  const digest = hash('sha256', `${environment} ${region.name}`, 'buffer').readUInt32BE();
  const network = NETWORK_MIN + (digest % (NETWORK_MAX - NETWORK_MIN + 1));
  const slotOf = (zone: ZoneProps) => zone?.slot ?? Number(/[1-8]$/.exec(zone?.id)?.[0] ?? 1) - 1;
  return {
    ...region,
    cidr: region.cidr ?? `10.${network}.0.0/16`,
    zones: region.zones.map((zone) => ({ ...zone, slot: slotOf(zone) })),
    ringNodes: region.ringNodes ?? [],
  };
}
