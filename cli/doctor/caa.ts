/**
 * `picl-idp doctor` check that DNS CAA records (RFC 8659) allow the environment's CA to issue TLS certificates.
 * If they do not, an ACM certificate fails late in the deploy. On a box (the single-host deployment), the Caddy proxy
 * never gets a certificate.
 */

import type { CaaRecord } from 'node:dns';
import { asArray, resourcesOf } from '../topology/assembly.ts';
import { type CheckContext, checkEach, type Finding, type ResolveCaa } from './finding.ts';

interface Issuer {
  readonly name: string;
  /** The domains that identify this CA in a CAA `issue` property. Any one of them authorizes the CA. */
  readonly domains: readonly [string, ...string[]];
}

/** @see https://docs.aws.amazon.com/acm/latest/userguide/setup-caa.html */
const ACM: Issuer = { name: 'ACM', domains: ['amazon.com', 'amazontrust.com', 'awstrust.com', 'amazonaws.com'] };
/** Caddy's default CA. */
const LETS_ENCRYPT: Issuer = { name: "Let's Encrypt", domains: ['letsencrypt.org'] };

const NO_RECORD_CODES: readonly string[] = ['ENOTFOUND', 'ENODATA'];
const CRITICAL_FLAG = 128;
const KNOWN_TAGS: readonly string[] = ['issue', 'issuewild', 'issuemail', 'iodef', 'contactemail', 'contactphone'];

/**
 * @returns one finding for each CAA record set that has a problem, or a single `ok` finding if there are no problems.
 */
export async function checkCaaRecords(
  { environment, stacks }: Pick<CheckContext, 'environment' | 'stacks'>,
  resolveCaa: ResolveCaa,
): Promise<readonly Finding[]> {
  const isBox = environment.kind === 'box';
  const issuer = isBox ? LETS_ENCRYPT : ACM;
  const acmDomainNames = resourcesOf(stacks, 'AWS::CertificateManager::Certificate').flatMap(
    ({ resource: { Properties } }) =>
      [Properties?.['DomainName'], ...asArray(Properties?.['SubjectAlternativeNames'])].map(String),
  );
  const names = isBox ? [environment.accountsName, environment.tokensName] : [...new Set(acmDomainNames)].sort();
  const problems = await checkEach(names, {
    subject: (name) => `CAA ${name}`,
    find: async (name) => findProblems(await relevantRecords(name, resolveCaa), issuer),
  });
  // Several DNS names can inherit the same CAA records, so report each problem only once.
  if (problems.length > 0) return [...new Map(problems.map((problem) => [problem.subject, problem])).values()];
  const detail = `${issuer.name} may issue certificates for all ${names.length} names`;
  return [{ subject: `CAA ${environment.publicZone.name}`, verdict: 'ok', detail }];
}

interface CaaProperty {
  readonly tag: string;
  readonly value: string;
  readonly isCritical: boolean;
}

interface RecordSet {
  /** The DNS name at which the records were found. */
  readonly owner: string;
  readonly properties: readonly CaaProperty[];
}

/**
 * Returns the CAA records of a DNS name, or those of its closest parent domain that has any (RFC 8659, section 3). The
 * resolver follows CNAMEs.
 */
async function relevantRecords(name: string, resolveCaa: ResolveCaa): Promise<RecordSet> {
  const labels = name.split('.');
  for (const owner of labels.map((_, index) => labels.slice(index).join('.'))) {
    const records = await resolveCaa(owner).catch((error: unknown) => {
      if (NO_RECORD_CODES.includes(String((error as NodeJS.ErrnoException).code))) return [];
      throw error;
    });
    if (records.length > 0) return { owner, properties: records.flatMap(parseProperties) };
  }
  return { owner: name, properties: [] };
}

/**
 * Parses a record from Node's resolver, which has the form `{ critical: flags, [tag]: value }`. Newer Node versions add
 * `type: 'CAA'`.
 */
function parseProperties({ critical: flags, ...fields }: CaaRecord): readonly CaaProperty[] {
  return Object.entries(fields)
    .filter(([tag, value]) => !(tag === 'type' && value === 'CAA'))
    .map(([tag, value]) => ({ tag: tag.toLowerCase(), value: String(value), isCritical: flags >= CRITICAL_FLAG }));
}

/**
 * Reports CAA properties that block the issuer. `issuewild` is ignored, because the environment has no wildcard
 * certificates.
 */
function findProblems({ owner, properties }: RecordSet, issuer: Issuer): readonly Finding[] {
  const subject = `CAA ${owner}`;
  const unknownCritical = properties.find(({ tag, isCritical }) => isCritical && !KNOWN_TAGS.includes(tag));
  if (unknownCritical !== undefined) {
    const detail = `has the critical property "${unknownCritical.tag}", and a CA that does not know it must not issue certificates`;
    return [{ subject, verdict: 'fault', detail, remedy: `remove that record from ${owner}, or set its flags to 0` }];
  }
  const issueValues = properties.filter(({ tag }) => tag === 'issue').map(({ value }) => value);
  const issuerEntries = issueValues
    .map((value) => value.split(';').map((part) => part.trim().toLowerCase()))
    .filter(([domain = '']) => issuer.domains.includes(domain));
  const isUnrestricted = issuerEntries.some(
    (parts) => !parts.some((part) => /^(accounturi|validationmethods)\s*=/.test(part)),
  );
  if (issueValues.length === 0 || isUnrestricted) return [];
  const quotedValues = issueValues.map((value) => `"${value}"`).join(', ');
  if (issuerEntries.length > 0) {
    const detail = `allows ${issuer.name} only for some accounts or validation methods: ${quotedValues}`;
    return [{ subject, verdict: 'cannot-tell', detail }];
  }
  const detail = `allows only ${quotedValues}, so ${issuer.name} cannot issue our certificates`;
  return [
    { subject, verdict: 'fault', detail, remedy: `add the CAA record 0 issue "${issuer.domains[0]}" to ${owner}` },
  ];
}
