/** Renders the account's Firefox Sync storage usage, in total and by data type. */

import type { SyncData } from '../../../../client/client.ts';
import { element } from './form.ts';
import { message } from './messages.ts';

const { lang } = document.documentElement;
const UNITS = [
  { unit: 'gigabyte', bytes: 1e9 },
  { unit: 'megabyte', bytes: 1e6 },
  { unit: 'kilobyte', bytes: 1e3 },
] as const;
const SMALLEST = UNITS[2];

/** @param syncData undefined if the request failed */
export function showSyncData(syncData: SyncData | undefined): void {
  const sizes = sizesByDataType(syncData?.collections ?? {});
  const total = sizes.reduce((sum, { bytes }) => sum + bytes, 0);
  element('deletion').hidden = total === 0;
  element('stored').textContent = syncData === undefined ? message('storedUnknown') : usageSummary(syncData, total);
  element('kinds').textContent = sizes.map(({ name, bytes }) => `${name} ${formatSize(bytes)}`).join(', ');
}

function usageSummary({ isStoredHere }: SyncData, total: number): string {
  if (!isStoredHere) return message('storedElsewhere');
  return total === 0 ? message('storedNothing') : `${formatSize(total)}, ${message('storedEncrypted')}`;
}

/** Returns the known data types by descending size, followed by one entry for all others. */
function sizesByDataType(
  collections: SyncData['collections'],
): readonly { readonly name: string; readonly bytes: number }[] {
  // The element's data attributes hold the localized label of each data type.
  const { others = '', ...names } = element('kinds').dataset;
  const stored = Object.entries(collections).filter(([, bytes]) => bytes > 0);
  const labeled = stored.flatMap(([collection, bytes]) => {
    const name = Object.hasOwn(names, collection) ? names[collection] : undefined;
    return name === undefined ? [] : [{ name, bytes }];
  });
  const otherBytes = stored.reduce(
    (sum, [collection, bytes]) => (Object.hasOwn(names, collection) ? sum : sum + bytes),
    0,
  );
  return [
    ...labeled.sort((left, right) => right.bytes - left.bytes),
    ...(otherBytes > 0 ? [{ name: others, bytes: otherBytes }] : []),
  ];
}

/** Formats a size such as "1.3 MB", with a minimum of 1 kB. */
function formatSize(bytes: number): string {
  const { unit, bytes: size } = UNITS.find((candidate) => bytes >= candidate.bytes) ?? SMALLEST;
  const format = new Intl.NumberFormat(lang, { style: 'unit', unit, maximumFractionDigits: size === 1e3 ? 0 : 1 });
  // A non-breaking space keeps the number and unit together.
  return format.format(Math.max(1, bytes / size)).replace(' ', '\u00a0');
}
