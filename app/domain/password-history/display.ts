/** Prepares listed versions for display: search, grouping, and safe text. */

import type { ListedVersion } from './listing.ts';
import { toUnicode } from './punycode.ts';

/** Longer than any host name or email address in use, and short enough for a phone's screen. */
const CHARACTERS_MAX = 120;
/** Control characters, and those that reorder or break the text around them. */
const CONTROLS = /[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu;

/** The versions that one upload or wipe has replaced, and that are of one kind. */
export interface VersionGroup extends Pick<ListedVersion, 'kind' | 'replacedAt'> {
  readonly versions: readonly ListedVersion[];
}

/** Groups are in the order of their first versions. Within a group, versions are sorted by site and username. */
export function groupVersions(versions: readonly ListedVersion[]): readonly VersionGroup[] {
  const groups = new Map<string, VersionGroup & { versions: ListedVersion[] }>();
  for (const version of versions) {
    const { kind, replacedAt } = version;
    const group = groups.get(kind + replacedAt) ?? { kind, replacedAt, versions: [] };
    group.versions.push(version);
    groups.set(kind + replacedAt, group);
  }
  const { compare } = new Intl.Collator('en', { numeric: true });
  const sortKey = ({ login }: ListedVersion) =>
    `${toUnicode(login.hostname).replace(/^\w+:\/\/(www\.)?/, '')} ${login.username}`;
  for (const group of groups.values()) group.versions.sort((left, right) => compare(sortKey(left), sortKey(right)));
  return [...groups.values()];
}

/** Keeps the versions whose site, form target, username or realm has every word of the query, ignoring case and accents. */
export function searchGroups(groups: readonly VersionGroup[], query: string): readonly VersionGroup[] {
  const words = query.split(/\s+/).filter((word) => word !== '');
  if (words.length === 0) return groups;
  const spellings = words.map(spellingsOf);
  const matches = ({ login }: ListedVersion) => {
    const origins = `${login.hostname} ${login.formSubmitURL ?? ''}`;
    const text = fold([origins, toUnicode(origins), login.username, login.httpRealm].join(' '));
    return spellings.every((word) => word.some((spelling) => text.includes(spelling)));
  };
  return groups
    .map((group) => ({ ...group, versions: group.versions.filter(matches) }))
    .filter(({ versions }) => versions.length > 0);
}

/** Firefox stores only a site's origin, but a user may paste a whole URL. */
function spellingsOf(word: string): readonly string[] {
  try {
    return [fold(word), new URL(word).host].filter((text) => text !== '');
  } catch {
    return [fold(word)];
  }
}

function fold(text: string): string {
  return text.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase();
}

/** Spells out control characters, and shortens a long text in the middle, because a host name's end identifies it. */
export function displayText(text: string): string {
  const half = CHARACTERS_MAX / 2;
  const characters = [...text];
  if (characters.length > CHARACTERS_MAX) characters.splice(half, characters.length - CHARACTERS_MAX, '…');
  const spell = (control: string) => `[U+${control.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}]`;
  return characters.join('').replace(CONTROLS, spell);
}
