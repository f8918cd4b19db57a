/**
 * `picl-idp doctor` check that the TLS certificates of Cassandra nodes, log routers and log agents exist and do not
 * expire soon. Without valid certificates, Cassandra accepts no connections and logs queue up on each instance.
 */

import { caExpiresAt, caSecretSchema, isCaSecret } from '../aws/secrets/ca-secret.ts';
import { type DeclaredSecret, declaredSecrets } from '../aws/secrets/declared-secrets.ts';
import { openSecretStore, type SecretStore } from '../aws/secrets/secret-store.ts';
import { daysUntil, formatDate, hasCertificates, readCertificateValidity } from '../keys/certificates.ts';
import { type Check, checkEach, type Finding } from './finding.ts';

/**
 * The minimum remaining validity of a certificate, which is also the threshold of the expiry alarm. Instances load a
 * renewed certificate within about a day, so most of this time is for the operator to react.
 */
const DAYS_LEFT_MIN = 60;

/** A CA must outlive the two-year certificates that it issues, and rotating a CA takes several days. */
const CA_DAYS_LEFT_MIN = 730 + DAYS_LEFT_MIN;

export const certificatesCheck: Check = {
  name: 'certificates',
  async run({ environment }) {
    const secrets = declaredSecrets(environment).filter((secret) => hasCertificates(secret) || isCaSecret(secret));
    if (secrets.length === 0) return [];
    const store = await openSecretStore();
    try {
      return await checkEach(secrets, {
        subject: findingSubject,
        find: (secret) => checkCertificate(secret, { store, environment: environment.name, now: Date.now() }),
      });
    } finally {
      store.close();
    }
  },
};

async function checkCertificate(
  secret: DeclaredSecret,
  { store, environment, now }: { readonly store: SecretStore; readonly environment: string; readonly now: number },
): Promise<Finding> {
  const subject = findingSubject(secret);
  const state = await store.stateOf(secret);
  // The secret is not expected to exist before the first deploy.
  if (state === undefined) {
    return { subject, verdict: 'cannot-tell', detail: `${secret.stackName}, which declares it, is not deployed yet` };
  }
  if (state.currentVersion === undefined) {
    return { subject, verdict: 'fault', detail: 'is missing', remedy: `npx picl-idp keys init ${environment}` };
  }
  if (isCaSecret(secret)) return checkCa(secret, { store, environment, now });
  const { until: expiresAt } = await readCertificateValidity(secret, store);
  const daysLeft = daysUntil(expiresAt, now);
  if (daysLeft >= DAYS_LEFT_MIN) return { subject, verdict: 'ok', detail: `valid until ${formatDate(expiresAt)}` };
  const detail =
    daysLeft < 0 ? `expired on ${formatDate(expiresAt)}` : `expires on ${formatDate(expiresAt)}, in ${daysLeft} days`;
  return { subject, verdict: 'fault', detail, remedy: `npx picl-idp keys renew ${environment}` };
}

async function checkCa(
  secret: DeclaredSecret,
  { store, environment, now }: { readonly store: SecretStore; readonly environment: string; readonly now: number },
): Promise<Finding> {
  const expiresAt = caExpiresAt(await store.read(secret, caSecretSchema));
  const baseFinding = { subject: findingSubject(secret), detail: `valid until ${formatDate(expiresAt)}` };
  if (daysUntil(expiresAt, now) >= CA_DAYS_LEFT_MIN) return { ...baseFinding, verdict: 'ok' };
  return { ...baseFinding, verdict: 'fault', remedy: `npx picl-idp keys authorities prepare ${environment}` };
}

function findingSubject(secret: DeclaredSecret): string {
  return `${isCaSecret(secret) ? 'authority' : 'certificate'} ${secret.name}`;
}
