/** Names the time zone of the nightly backup, and detects a `TZ` that Node ignores without a word. */

import { existsSync } from 'node:fs';

/** Such as `JST-9` or `CET-1CEST,M3.5.0,M10.5.0/3`: the hours and minutes west of UTC, and any daylight saving time. */
const POSIX_ZONE = /^(?:[a-z]{3,}|<[^>]+>)([+-]?)(\d{1,2})(?::(\d\d))?(?::\d\d)?([a-z<].*)?$/i;

export interface TimeZone {
  /** Set if Node ignores `TZ`. */
  readonly warning: string | undefined;
  /** @returns for example `Europe/Lisbon (UTC+01:00)`, with the offset at that time */
  nameAt(time: number): string;
}

export function readTimeZone(now: number): TimeZone {
  const variable = process.env['TZ'] ?? '';
  const setting = variable.replace(/^:/, '');
  const isInUse = setting !== '' && isHonored(setting, new Date(now).getFullYear());
  const nameAt = (time: number) => {
    const [, hours, minutes, longName = ''] = /GMT([+-]\d\d)(\d\d)(?: \((.*)\))?/.exec(new Date(time).toString()) ?? [];
    const offset = `UTC${hours}:${minutes}`;
    // For a zone without a name, Node repeats the offset.
    const name = isInUse ? setting : longName.replace(/^GMT.*/, '');
    return name === '' ? offset : `${name} (${offset})`;
  };
  const warning = `TZ: Node does not support ${JSON.stringify(variable)}, so the nightly backup follows ${nameAt(now)}; use a name from the IANA time zone database, with its exact spelling, such as Europe/Lisbon`;
  return { warning: setting === '' || isInUse ? undefined : warning, nameAt };
}

/** Judges by the offsets that `Date` uses. `Intl` has no name for some zones that work, and names some that do not. */
function isHonored(setting: string, year: number): boolean {
  if (setting.startsWith('/')) return existsSync(setting);
  const winterAndSummer = [new Date(year, 0), new Date(year, 6)];
  const minutesWest = winterAndSummer.map((date) => date.getTimezoneOffset());
  const [isPosix, sign, hours, minutes = 0, daylightSaving] = POSIX_ZONE.exec(setting) ?? [];
  if (isPosix !== undefined) {
    const standard = (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes));
    const isConstant = minutesWest[0] === minutesWest[1];
    return Math.max(...minutesWest) === standard && isConstant === (daylightSaving === undefined);
  }
  // `Intl` takes 7 MB, so it decides only the doubtful cases. An unknown name means UTC, unless it has a digit.
  if (/^(Etc\/)?UTC$/.test(setting) || (!/\d/.test(setting) && minutesWest.some(Boolean))) return true;
  const timeZone = setting.replace(/^(posix|right)\//, '');
  try {
    return winterAndSummer.every((date) => date.toLocaleString('en', { timeZone }) === date.toLocaleString('en'));
  } catch {
    return false;
  }
}
