/** The schema of an environment. In field names, `ring` means the Cassandra cluster and `machine` an EC2 instance. */

import { isIPv4 } from 'node:net';
import * as z from 'zod';
import { backups } from './backups.ts';
import { amiId, integerBetween, listOf, regionName, sentence, stringMatching, trueOrFalse } from './fields.ts';
import { REGION_CIDR } from './network-plan.ts';
import { security } from './security.ts';
import { type OneMachine, oneMachine, type TwoRegions, twoRegions } from './shape.ts';

export {
  type KnownSettings,
  type RecordedImages,
  type RecordedRelease,
  type RecordedReleases,
  recordedImagesSchema,
  recordedReleasesSchema,
} from './record-schemas.ts';

const domainName = stringMatching(
  'a domain name in lower case',
  /^(?=.{4,200}$)([a-z0-9]([a-z0-9-]*[a-z0-9])?\.)+[a-z]{2,}$/,
);
const address = z.string({ error: 'an IPv4 address' }).refine(isIPv4, { error: 'an IPv4 address' });
const emailAddress = stringMatching('an email address', /^[^\s@<>]{1,64}@[a-z0-9.-]{4,190}$/);
const zoneName = stringMatching('a zone, for example us-east-1a', /^[a-z]{2}(-[a-z]+)+-\d[a-z]$/);

const zone = z.strictObject({
  /** The zone's name in this account; names differ between accounts. */
  name: zoneName,
  /** The zone ID, which is the same in every account. It is the Cassandra rack name and must never change. */
  id: stringMatching('a zone id, for example use1-az1', /^[a-z]{2,4}\d-az\d$/),
  /** Determines the zone's subnet ranges. Never change or reuse a slot. */
  slot: integerBetween(0, 7),
});

const ringNode = z.strictObject({
  /** The node's name, which commands and alarms use. It must never change. */
  name: stringMatching('ring-1, ring-2 and so on', /^ring-[1-9]\d?$/),
  /** The name of the node's zone. A node cannot move to another zone. */
  zone: zoneName,
  /** The node's fixed IP address, which survives instance replacement. */
  address,
  /** Whether this is a seed node, which other nodes contact at startup. */
  seed: trueOrFalse,
  /**
   * Pins the node to a recorded AMI. The node gets a new AMI only when this value changes.
   * @default - the oldest AMI recorded for the node's region
   */
  image: amiId.optional(),
});

const region = z.strictObject({
  /** One of the regions in `regions/aws-facts.ts`. */
  name: regionName,
  /** The address range of the region's VPC. Changing it replaces the VPC. */
  cidr: stringMatching(
    'a /16 to /19 within 10.0.0.0/8, 172.16.0.0/12 or 192.168.0.0/16, for example 10.20.0.0/16',
    REGION_CIDR,
  ),
  /** The Availability Zones to use. */
  zones: listOf(zone, { min: 1, max: 6, allowed: 'from 1 to 6 zones' }),
  /** The region's Cassandra nodes. Empty for a single instance, and for an environment that has only MySQL. */
  ringNodes: listOf(ringNode, { min: 0, max: 30, allowed: 'at most 30 Cassandra nodes' }),
});

const images = z.enum(['built', 'recorded'], { error: 'built or recorded' });

const lifetime = z.union(
  [
    z.strictObject({
      /** The UTC hour at which the nightly deletion starts. */
      deletedAtHour: integerBetween(0, 23),
    }),
    z.strictObject({
      /** The reason why the environment runs until an operator destroys it. */
      kept: sentence,
    }),
  ],
  { error: 'deletedAtHour, or kept with a sentence' },
);

/** An additional public OAuth client, without a secret. The service's settings schema validates it further. */
const oauthClient = z.strictObject({
  /** The client id. */
  id: stringMatching('16 hexadecimal digits', /^[0-9a-f]{16}$/),
  /** The name that users see on the consent page. */
  name: stringMatching('1 to 64 letters, digits, spaces, dots and hyphens', /^\w[\w .-]{0,63}$/),
  /** The only URL to which authorization codes are sent. */
  redirectUri: stringMatching('a URL of up to 256 characters', /^[a-z][\w@%+=:,./?&~-]{1,255}$/),
  /** The scopes that the client may request. */
  scope: stringMatching('up to 256 characters of space-separated scopes', /^[\w:./ -]{1,256}$/),
  /** Whether the client signs users in itself, as Firefox does, without an authorization page. @default false */
  isBrowser: trueOrFalse.optional(),
});

/** Image Builder allows 30 tags on a build instance, and this app needs some of them for its own tags. */
const TAGS_MAX = 25;
/** A tag key or value, limited to the characters that every AWS service allows. */
const tagText = (kind: string, lengthMax: number) =>
  stringMatching(
    `a tag ${kind} of 1 to ${lengthMax} ASCII letters, digits, inner spaces and _ . : / = + - @`,
    new RegExp(`^(?! )[\\w .:/=+@-]{1,${lengthMax}}(?<! )$`),
  );
const tags = z
  .record(tagText('key', 128), tagText('value', 255), { error: 'an object of tag keys and values' })
  .refine((tagMap) => Object.keys(tagMap).length <= TAGS_MAX, { error: `at most ${TAGS_MAX} tags` });

/** One environment. `npm run docs` generates docs/reference/environment.md from the doc comments of its fields. */
export const environmentSchema = z.strictObject({
  // The deploy policy matches roles by this prefix. CloudFormation truncates long role names, so a name of over 16
  // characters might not match.
  /** The prefix of the environment's stacks and resources. */
  name: stringMatching(
    '2 to 16 lowercase letters and digits without hyphens, starting with a letter, for example devalice',
    /^[a-z][a-z0-9]{1,15}$/,
  ),
  /** The AWS account id. */
  account: stringMatching('twelve digits', /^\d{12}$/),
  /** The first region is the primary, which hosts the shared resources. */
  regions: listOf(region, { min: 1, max: 3, allowed: 'from 1 to 3 regions' }),
  /** A public Route 53 hosted zone in that account. */
  publicZone: z.strictObject({
    /** The hosted zone's id. */
    id: stringMatching('a hosted zone id, for example Z0123456789ABCDEFGHIJ', /^Z[A-Z0-9]{8,31}$/),
    /** The hosted zone's domain. */
    name: domainName,
  }),
  /**
   * The public domain name of the accounts service. It is part of each Sync user's name, so keep it once users sync.
   */
  accountsName: domainName,
  /** The public domain name of the token servers. */
  tokensName: domainName,
  /** OAuth clients other than Firefox that may get access tokens. The list must fit in the 16 KB of EC2 user data. */
  oauthClients: listOf(oauthClient, { min: 1, max: 16, allowed: 'from 1 to 16 clients' }).optional(),
  /**
   * IP addresses and CIDR ranges that are exempt from the service's per-IP rate limits, but not from the firewall's
   * limit.
   */
  rateLimitExempt: listOf(
    z.union([z.ipv4(), z.ipv6(), z.cidrv4(), z.cidrv6()], { error: 'an IP address or a CIDR range' }),
    { min: 1, max: 32, allowed: 'from 1 to 32 ranges' },
  ).optional(),
  /** Who may sign up: anyone, or only invited users and those in `signUpAllow`. @default closed */
  signUp: z.enum(['open', 'closed'], { error: 'open or closed' }).optional(),
  /** Email addresses and domains that may sign up. The list must fit in the 16 KB of EC2 user data. */
  signUpAllow: listOf(
    stringMatching('an email address or a domain', /^([\w.%+-]{0,64}@)?[a-z0-9-]+(\.[a-z0-9-]+)+$/i),
    {
      min: 1,
      max: 64,
      allowed: 'from 1 to 64 addresses or domains',
    },
  ).optional(),
  /** How email is sent. */
  mail: z.discriminatedUnion(
    'via',
    [
      z.strictObject({
        /** Sends email through Amazon SES. */
        via: z.literal('ses'),
        /** The From address, in the public hosted zone. */
        sender: emailAddress,
        /**
         * Regions in which the public zone's domain is already an SES identity. The stacks use that identity unchanged.
         */
        reuseIdentityIn: listOf(regionName, { min: 0, max: 2, allowed: 'at most 2 regions' }).optional(),
      }),
      z.strictObject({
        /** Captures email in a test inbox, and sends none. */
        via: z.literal('sink'),
      }),
    ],
    { error: 'ses with its sender, or sink' },
  ),
  /** The email address for alarm and budget notifications. */
  operatorsMailbox: emailAddress,
  /**
   * Existing SNS topics that also get the urgent alarms and most of their recoveries: one for each region, and for clusters one in
   * us-east-1. Topics in other regions are ignored. @default - only `operatorsMailbox` gets alarms
   */
  pagerTopics: listOf(
    // CloudWatch cannot notify a FIFO topic, whose name ends with `.fifo`.
    stringMatching(
      'the ARN of a standard SNS topic, for example arn:aws:sns:eu-west-1:111111111111:pager',
      /^arn:aws:sns:[a-z]{2}(-[a-z]+)+-\d:\d{12}:[\w-]{1,256}$/,
    ),
    { min: 1, max: 32, allowed: 'from 1 to 32 topics' },
  ).optional(),
  // An alarm's description is limited to 1,024 characters.
  /** The URL of a copy of `docs/runbook.md`, to which alarms link. @default - alarms name the relative path `docs/runbook.md` */
  runbookUrl: stringMatching(
    'an https URL of up to 512 characters, without a fragment or credentials',
    /^(?=.{1,512}$)https:\/\/[A-Za-z0-9.-]+(:\d+)?([/?][\w.~%!$&'()*+,;=:@/?-]*)?$/,
  ).optional(),
  /** The monthly AWS budget, without Sync storage. It only sends notifications. */
  budgetDollarsAMonth: integerBetween(1, 100_000),
  /** Whether to create that budget. Some member accounts of an organization cannot use AWS Budgets. @default true */
  createBudget: trueOrFalse.optional(),
  /**
   * Tags for every stack, resource, instance, volume and AMI of the environment. A running instance gets new tags only
   * when it is replaced.
   */
  tags: tags.optional(),
  /** `built`: the stacks bake the AMIs. `recorded`: they use the AMIs in `regions/recorded-images.json`. */
  images,
  /**
   * The AWS account that builds this environment's recorded AMIs and shares them, for example the prod account.
   * @default - the environment's account
   */
  imagesAccount: stringMatching('twelve digits', /^\d{12}$/).optional(),
  /** Whether to retain stateful resources on stack deletion and enable termination protection. */
  keepsData: trueOrFalse,
  /** Protection of the backups. @default - backups stay in this account */
  backups: backups.optional(),
  /** Access control and auditing. @default - every control is off */
  security: security.optional(),
  /** When the environment deletes itself. Required for `twoRegions` without `keepsData`, and not allowed otherwise. */
  lifetime: lifetime.optional(),
  /** Whether the services run on one instance, or in clusters. */
  shape: z.union(
    [
      z.strictObject({
        /** A box: all services on one instance, with SQLite. */
        oneMachine,
      }),
      z.strictObject({
        /** A cluster for each service. Despite its name, this also supports a single region. */
        twoRegions,
      }),
    ],
    {
      error: 'oneMachine or twoRegions',
    },
  ),
});

/** The complete definition of one environment: its account, regions, domain names and size. */
export type EnvironmentConfig = z.infer<typeof environmentSchema>;

interface BoxEnvironment extends Readonly<EnvironmentConfig> {
  readonly kind: 'box';
  readonly shape: { readonly oneMachine: OneMachine };
}

interface ClusterEnvironment extends Readonly<EnvironmentConfig> {
  readonly kind: 'cluster';
  readonly shape: { readonly twoRegions: TwoRegions };
}

/** A loaded environment, whose `kind` names the case of its `shape`. A cluster has one or two serving regions. */
export type Environment = BoxEnvironment | ClusterEnvironment;

export function withKind(config: EnvironmentConfig): Environment {
  const { shape } = config;
  return 'oneMachine' in shape ? { ...config, kind: 'box', shape } : { ...config, kind: 'cluster', shape };
}

export type Region = Environment['regions'][number];
export type Zone = Region['zones'][number];
export type RingNode = Region['ringNodes'][number];
export type { ClusterSize, OneMachine, StoreKind, SyncSettings, TwoRegions } from './shape.ts';
