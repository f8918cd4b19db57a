/**
 * Checks that the TLS certificates of Cassandra nodes, log routers and log agents exist and do not expire soon. Without
 * them, Cassandra accepts no connections and logs queue up on each instance.
 */

import { authoritySchema, endOf, isAuthority } from '../keys/authority.ts';
import { dayOf, daysUntil, hasCertificates, readCertificateLife } from '../keys/certificates.ts';
import { type DeclaredSecret, declaredSecrets } from '../keys/declared-secrets.ts';
import { openSecretStore, type SecretStore } from '../keys/secret-store.ts';
import { type Check, eachOf, type Finding } from './finding.ts';

/**
 * Same threshold as the alarm. Instances load a new certificate within about a day; the rest is time for the operator
 * to react.
 */
const DAYS_LEFT_MIN = 60;

/** A CA must outlive the two-year certificates that it issues, and rotating a CA takes several days. */
const AUTHORITY_DAYS_LEFT_MIN = 730 + DAYS_LEFT_MIN;

export const certificatesCheck: Check = {
  name: 'certificates',
  async run({ environment }) {
    const secrets = declaredSecrets(environment).filter((secret) => hasCertificates(secret) || isAuthority(secret));
    if (secrets.length === 0) return [];
    const store = await openSecretStore();
    try {
      return await eachOf(secrets, {
        subject: subjectOf,
        find: (secret) => findCertificate(secret, { store, environment: environment.name, now: Date.now() }),
      });
    } finally {
      store.close();
    }
  },
};

async function findCertificate(
  secret: DeclaredSecret,
  { store, environment, now }: { readonly store: SecretStore; readonly environment: string; readonly now: number },
): Promise<Finding> {
  const subject = subjectOf(secret);
  const state = await store.stateOf(secret);
  // The secret is not expected to exist before the first deploy.
  if (state === undefined) {
    return { subject, verdict: 'cannot-tell', detail: `${secret.stackName}, which declares it, is not deployed yet` };
  }
  if (state.currentVersion === undefined) {
    return { subject, verdict: 'fault', detail: 'is missing', remedy: `npx picl-idp keys init ${environment}` };
  }
  if (isAuthority(secret)) return findAuthority(secret, { store, environment, now });
  const { until } = await readCertificateLife(secret, store);
  const daysLeft = daysUntil(until, now);
  if (daysLeft >= DAYS_LEFT_MIN) return { subject, verdict: 'ok', detail: `valid until ${dayOf(until)}` };
  const detail = daysLeft < 0 ? `expired on ${dayOf(until)}` : `expires on ${dayOf(until)}, in ${daysLeft} days`;
  return { subject, verdict: 'fault', detail, remedy: `npx picl-idp keys renew ${environment}` };
}

async function findAuthority(
  secret: DeclaredSecret,
  { store, environment, now }: { readonly store: SecretStore; readonly environment: string; readonly now: number },
): Promise<Finding> {
  const until = endOf(await store.read(secret, authoritySchema));
  const found = { subject: subjectOf(secret), detail: `valid until ${dayOf(until)}` };
  if (daysUntil(until, now) >= AUTHORITY_DAYS_LEFT_MIN) return { ...found, verdict: 'ok' };
  return { ...found, verdict: 'fault', remedy: `npx picl-idp keys authorities prepare ${environment}` };
}

function subjectOf(secret: DeclaredSecret): string {
  return `${isAuthority(secret) ? 'authority' : 'certificate'} ${secret.name}`;
}
