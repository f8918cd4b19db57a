/**
 * Validation rules for an environment's name, account, domain names, email, tags and lifetime. Each `check` returns its
 * violations. A location is a configuration value together with its path (`at`) for error messages.
 */

import { hasStore, servingRegions, syncOf } from '../derived.ts';
import { type EnvironmentLocation, type Rule, repeated } from './rule.ts';

/** The maximum length of a certificate's common name. */
const CERTIFICATE_NAME_LENGTH_MAX = 64;

/**
 * Matches reserved tag keys. AWS reserves the prefix `aws:` and this project reserves `picl-idp:`. Image Builder
 * rejects `Name`, `Tags`, `CreatedBy` and `Ec2ImageBuilderArn` on a build instance. The stacks also set `Name`
 * themselves.
 */
const RESERVED_TAG_KEY = /^(aws:|picl-idp:|(Name|Tags|CreatedBy|Ec2ImageBuilderArn)$)/i;

export const ENVIRONMENT_RULES: readonly Rule[] = [
  {
    id: 'environment-name-once',
    rule: 'environment names must be unique',
    check: ({ locations }) =>
      repeated(locations, ({ environment }) => environment.name).map(({ at, environment }) => ({
        path: `${at}.name`,
        got: environment.name,
      })),
  },
  {
    id: 'environment-utf-8',
    rule: 'its file must be saved as UTF-8, not in another encoding such as Latin-1',
    // Node reads each invalid byte of a source file as U+FFFD.
    check: ({ locations }) =>
      locations.flatMap(({ at, environment }) =>
        (JSON.stringify(environment).match(/[^"]*\uFFFD[^"]*/g) ?? []).map((got) => ({ path: at, got })),
      ),
  },
  {
    id: 'environment-name-reserved',
    rule: 'this name is reserved for the stacks that bake recorded images',
    check: hasName('release'),
  },
  {
    id: 'environment-name-sg',
    rule: 'the name must not be sg, because EC2 rejects security groups whose names start with sg-',
    check: hasName('sg'),
  },
  {
    id: 'account-apart',
    rule: 'environments with and without keepsData must not share an account',
    check: ({ locations }) =>
      locations
        .filter(
          ({ environment }) =>
            !environment.keepsData && locations.some((other) => keepsDataInAccount(other, environment)),
        )
        .map(({ at, environment }) => ({ path: `${at}.account`, got: environment.account })),
  },
  {
    id: 'public-zone-once',
    rule: 'environments must not share a hosted zone',
    check: ({ locations }) => [
      ...repeated(locations, ({ environment }) => environment.publicZone.id).map(({ at, environment }) => ({
        path: `${at}.publicZone.id`,
        got: environment.publicZone.id,
      })),
      ...repeated(locations, ({ environment }) => environment.publicZone.name).map(({ at, environment }) => ({
        path: `${at}.publicZone.name`,
        got: environment.publicZone.name,
      })),
    ],
  },
  {
    id: 'public-names-in-zone',
    rule: 'public service names must be in the public hosted zone',
    check: ({ locations }) =>
      publicNames(locations)
        .filter(({ got, zone }) => !isInDnsZone(got, zone))
        .map(({ path, got, zone }) => ({ path, got, allowed: zone })),
  },
  {
    id: 'public-names-public',
    rule: 'public service names must be outside the private hosted zone',
    check: ({ locations }) =>
      publicNames(locations)
        .filter(({ got, zone }) => isInDnsZone(got, `internal.${zone}`))
        .map(({ path, got, zone }) => ({ path, got, allowed: `not internal.${zone}` })),
  },
  {
    id: 'public-names-apart',
    rule: 'accountsName and tokensName must differ',
    check: ({ locations }) =>
      locations
        .filter(({ environment: { accountsName, tokensName } }) => accountsName === tokensName)
        .map(({ at, environment: { tokensName } }) => ({ path: `${at}.tokensName`, got: tokensName })),
  },
  {
    id: 'dbwriter-name-reserved',
    rule: 'with MySQL in two regions, the names dbwriter.ZONE and REGION.dbwriter.ZONE are reserved for the dbwriters',
    check: ({ locations }) =>
      locations
        .filter(({ environment }) => hasStore(environment, 'mysql') && servingRegions(environment).length > 1)
        .flatMap((location) => {
          const prefixes = ['', ...servingRegions(location.environment).map(({ name }) => `${name}.`)];
          return publicNames([location])
            .filter(({ got, zone }) => prefixes.some((prefix) => got === `${prefix}dbwriter.${zone}`))
            .map(({ path, got }) => ({ path, got }));
        }),
  },
  {
    id: 'certificate-name-length',
    rule: `a domain name in a certificate must have at most ${CERTIFICATE_NAME_LENGTH_MAX} characters`,
    check: ({ locations }) =>
      locations.flatMap(({ at, environment: { accountsName, tokensName, publicZone, regions } }) =>
        [
          ...regions.map(({ name }) => ({ path: `${at}.accountsName`, got: `${name}.${accountsName}` })),
          ...regions.map(({ name }) => ({ path: `${at}.tokensName`, got: `${name}.${tokensName}` })),
          { path: `${at}.publicZone.name`, got: `keysigner.internal.${publicZone.name}` },
        ].filter(({ got }) => got.length > CERTIFICATE_NAME_LENGTH_MAX),
      ),
  },
  {
    id: 'sender-in-zone',
    rule: 'the sender domain must be in the public hosted zone, which has the DKIM records',
    check: ({ locations }) =>
      locations.flatMap(({ at, environment: { mail, publicZone } }) =>
        mail.via === 'ses' && !isInDnsZone(mail.sender.split('@')[1] ?? '', publicZone.name)
          ? [{ path: `${at}.mail.sender`, got: mail.sender, allowed: publicZone.name }]
          : [],
      ),
  },
  {
    id: 'reused-identity-region',
    rule: 'an SES identity can be reused only in a serving region',
    check: ({ locations }) =>
      locations.flatMap(({ at, environment }) => {
        const sendingRegions = servingRegions(environment).map(({ name }) => name);
        const reuseRegions = environment.mail.via === 'ses' ? (environment.mail.reuseIdentityIn ?? []) : [];
        return reuseRegions.flatMap((region, index) =>
          sendingRegions.includes(region)
            ? []
            : [{ path: `${at}.mail.reuseIdentityIn[${index}]`, got: region, allowed: sendingRegions.join(', ') }],
        );
      }),
  },
  {
    id: 'mail-sent',
    rule: 'an environment with keepsData must send email through SES',
    check: ({ locations }) =>
      locations
        .filter(({ environment: { keepsData, mail } }) => keepsData && mail.via === 'sink')
        .map(({ at, environment }) => ({ path: `${at}.mail.via`, got: environment.mail.via })),
  },
  {
    id: 'sink-beside-generators',
    rule: 'the mail sink of a twoRegions environment requires generators',
    check: ({ locations }) =>
      locations
        .filter(
          ({ environment: { keepsData, mail, kind, shape } }) =>
            !keepsData && mail.via === 'sink' && kind === 'cluster' && shape.twoRegions.generators === undefined,
        )
        .map(({ at, environment }) => ({ path: `${at}.mail.via`, got: environment.mail.via })),
  },
  {
    id: 'tag-not-reserved',
    rule: 'tag keys must not be Name, Tags, CreatedBy or Ec2ImageBuilderArn or start with aws: or picl-idp:, and values must not start with aws:',
    check: ({ locations }) =>
      locations.flatMap(({ at, environment: { tags = {} } }) =>
        Object.entries(tags)
          .filter(([key, value]) => RESERVED_TAG_KEY.test(key) || /^aws:/i.test(value))
          .map(([key, value]) => ({ path: `${at}.tags`, got: { [key]: value } })),
      ),
  },
  {
    id: 'tag-not-rds',
    rule: 'with Aurora, tag keys and values must not start with rds:',
    check: ({ locations }) =>
      locations
        .filter(({ environment }) => hasStore(environment, 'mysql') || syncOf(environment) !== undefined)
        .flatMap(({ at, environment: { tags = {} } }) =>
          Object.entries(tags)
            .filter((tag) => tag.some((text) => /^rds:/i.test(text)))
            .map(([key, value]) => ({ path: `${at}.tags`, got: { [key]: value } })),
        ),
  },
  {
    id: 'tag-key-once',
    rule: 'tag keys must differ in more than case, as IAM requires',
    check: ({ locations }) =>
      locations.flatMap(({ at, environment: { tags = {} } }) =>
        repeated(Object.keys(tags), (key) => key.toLowerCase()).map((key) => ({ path: `${at}.tags`, got: key })),
      ),
  },
  {
    id: 'lifetime-decided',
    rule: 'a twoRegions environment without keepsData must set deletedAtHour or kept',
    check: ({ locations }) =>
      locations
        .filter((location) => isEphemeral(location) && location.environment.lifetime === undefined)
        .map(({ at }) => ({ path: `${at}.lifetime`, got: undefined })),
  },
  {
    id: 'lifetime-only-there',
    rule: 'only a twoRegions environment without keepsData can have a lifetime',
    check: ({ locations }) =>
      locations
        .filter((location) => !isEphemeral(location) && location.environment.lifetime !== undefined)
        .map(({ at, environment }) => ({ path: `${at}.lifetime`, got: environment.lifetime })),
  },
];

function hasName(name: string): Rule['check'] {
  return ({ locations }) =>
    locations
      .filter(({ environment }) => environment.name === name)
      .map(({ at }) => ({ path: `${at}.name`, got: name }));
}

function keepsDataInAccount(
  { environment }: EnvironmentLocation,
  { account }: EnvironmentLocation['environment'],
): boolean {
  return environment.keepsData && environment.account === account;
}

function isEphemeral({ environment }: EnvironmentLocation): boolean {
  return environment.kind === 'cluster' && !environment.keepsData;
}

function publicNames(locations: readonly EnvironmentLocation[]) {
  return locations.flatMap(({ at, environment: { accountsName, tokensName, publicZone } }) => [
    { path: `${at}.accountsName`, got: accountsName, zone: publicZone.name },
    { path: `${at}.tokensName`, got: tokensName, zone: publicZone.name },
  ]);
}

function isInDnsZone(name: string, zone: string): boolean {
  return name === zone || name.endsWith(`.${zone}`);
}
