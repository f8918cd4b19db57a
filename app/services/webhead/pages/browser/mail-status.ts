/** Shows a notice while an email cannot be sent, so that users do not search their inbox for it. */

import type { MailStatus } from '../../../../client/client.ts';
import { element } from './form.ts';

/** The polling interval for email status. */
export const POLL_INTERVAL_MS = 2000;

export function showMailStatus({ mailFailedAt }: MailStatus): void {
  element('unsent').hidden = mailFailedAt === undefined;
}
