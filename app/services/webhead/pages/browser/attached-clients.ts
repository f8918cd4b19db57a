/** Renders the account's devices and other clients with their name, browser and last use. */

import type { AttachedClient } from '../../../../client/client.ts';
import { parseUserAgent } from '../../../../domain/accounts/user-agent.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../platform/durations.ts';
import { element, runAction } from './form.ts';
import { message } from './messages.ts';

const UNITS = [
  ['day', DAY_MS],
  ['hour', HOUR_MS],
  ['minute', MINUTE_MS],
] as const;
const SEPARATOR = ' · ';

const { lang } = document.documentElement;

/** @param signOut signs one client out and returns the message to show */
export function listClients(
  clients: readonly AttachedClient[],
  signOut: (client: AttachedClient) => Promise<string>,
): void {
  element('sign-out-others').hidden = clients.every(({ isCurrentSession }) => isCurrentSession);
  element('clients').replaceChildren(
    ...[...clients]
      .sort((one, other) => rank(one) - rank(other))
      .map((client) => {
        const item = document.createElement('li');
        const browser = browserLabel(client.userAgent);
        const title = document.createElement('strong');
        title.textContent = client.name ?? browser ?? message('aBrowser');
        const hint = document.createElement('span');
        hint.className = 'hint';
        if (client.name !== null && browser !== undefined && browser !== client.name) hint.append(browser, SEPARATOR);
        hint.append(...describeUse(client));
        item.append(title, hint);
        if (!client.isCurrentSession)
          item.append(signOutButton(`${title.textContent}, ${hint.textContent}`, () => signOut(client)));
        return item;
      }),
  );
}

/** Devices come before web sessions and apps. The user's own client leads its group. */
function rank({ deviceId, isCurrentSession }: AttachedClient): number {
  return (deviceId === null ? 2 : 0) + (isCurrentSession ? 0 : 1);
}

/** Returns a label such as "Firefox on Linux", or whichever part is known. */
export function browserLabel(userAgent: string): string | undefined {
  const { program, system } = parseUserAgent(userAgent);
  return program !== undefined && system !== undefined ? `${program} ${message('on')} ${system}` : (program ?? system);
}

/** Mentions the last activity only if it tells more than the last sync. The service records both at most hourly. */
function describeUse({ isCurrentSession, lastAccessTime, lastSyncTime }: AttachedClient): readonly (string | Node)[] {
  const activity = isCurrentSession ? [message('here')] : [`${message('lastActive')} `, timeAgo(lastAccessTime)];
  if (lastSyncTime == null) return activity;
  const sync = [`${message('lastSync')} `, timeAgo(lastSyncTime)];
  return isCurrentSession || lastAccessTime - lastSyncTime > HOUR_MS ? [...activity, SEPARATOR, ...sync] : sync;
}

function timeAgo(ms: number): HTMLTimeElement {
  const ageMs = Date.now() - ms;
  const [unit, unitMs] = UNITS.find(([, length]) => ageMs >= length) ?? [];
  const time = document.createElement('time');
  time.dateTime = new Date(ms).toISOString();
  // Formatters are created only here, because the first one loads locale data, which would delay the sign-in form.
  time.title = new Date(ms).toLocaleString(lang, { dateStyle: 'long', timeStyle: 'short' });
  const relativeFormat = new Intl.RelativeTimeFormat(lang, { numeric: 'auto' });
  time.textContent =
    unit && unitMs ? relativeFormat.format(-Math.floor(ageMs / unitMs), unit) : relativeFormat.format(0, 'second');
  return time;
}

function signOutButton(name: string, signOut: () => Promise<string>): HTMLButtonElement {
  const button = document.createElement('button');
  button.type = 'button';
  button.className = 'second';
  button.textContent = message('signOut');
  button.setAttribute('aria-label', `${message('signOut')}: ${name}`);
  button.addEventListener('click', () => void runAction([button], signOut));
  return button;
}
