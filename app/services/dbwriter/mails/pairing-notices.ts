/**
 * Merges the notices of an account's pairings, because the queue keeps only one email per account and kind.
 *
 * A notice is lost if it expires, if it can be neither queued nor sent at once, if the dbwriter crashes before queuing
 * it, or if no dbwriter can decrypt it any more. Two dbwriters that merge at once can each miss the other's pairing.
 */

import type { Mail, Pairings } from '../../../mail/mail.ts';
import { PAIRING_MAIL_KIND } from '../../../storage/mail-ports.ts';

/** Further pairings are only counted, so that later ones cannot push the first out of the email. */
const LISTED_PAIRINGS_MAX = 10;

function pairingsOf(mail: Mail | undefined): Pairings | undefined {
  return mail !== undefined && 'pairings' in mail ? mail.pairings : undefined;
}

/** Returns the kind under which an email is queued and rate-limited. */
export function queueKindOf(mail: Mail): string {
  return pairingsOf(mail) === undefined ? mail.kind : PAIRING_MAIL_KIND;
}

/** Returns `mail`, with the pairings of the waiting email before its own. */
export function mergePairings(waiting: Mail | undefined, mail: Mail): Mail {
  const earlier = pairingsOf(waiting);
  const added = pairingsOf(mail);
  if (earlier === undefined || added === undefined || mail.kind !== 'new-sign-in') return mail;
  const listed = [...earlier.listed, ...added.listed].slice(0, LISTED_PAIRINGS_MAX);
  const detail = listed.map(({ device }) => device).join('; ');
  return { ...mail, detail, pairings: { listed, count: earlier.count + added.count } };
}
