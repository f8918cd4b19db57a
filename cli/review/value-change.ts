/** Describes a changed setting value for `picl-idp review`. For a list, only the added and removed items are shown. */

import { codeSpan } from './escape.ts';

/** Longer values are truncated. */
const VALUE_LENGTH_MAX = 160;
/** Shorter comma-separated lists are shown in full. */
const LIST_ITEMS_MIN = 3;

/** @param from undefined for an added setting. @param to undefined for a removed setting. */
export function valueChange(from: string | undefined, to: string | undefined): string {
  if (from === undefined) return `is new: ${formatValue(to ?? '')}`;
  if (to === undefined) return `${formatValue(from)} is removed`;
  const [oldItems, newItems] = [from, to].map(parseList);
  if (oldItems === undefined || newItems === undefined) return `${formatValue(from)} -> ${formatValue(to)}`;
  const added = newItems.filter((item) => !oldItems.includes(item));
  const removed = oldItems.filter((item) => !newItems.includes(item));
  if (added.length + removed.length === 0) return 'is reordered';
  const phrases = [
    ...(removed.length === 0 ? [] : [`removes ${removed.map(formatValue).join(', ')}`]),
    ...(added.length === 0 ? [] : [`adds ${added.map(formatValue).join(', ')}`]),
  ];
  return phrases.join(' and ');
}

/** Parses a JSON array or a long comma-separated list. Returns undefined for any other value. */
function parseList(value: string): readonly string[] | undefined {
  if (value.startsWith('[')) {
    try {
      return (JSON.parse(value) as unknown[]).map((item) => JSON.stringify(item));
    } catch {
      // Other values can start with a bracket too, such as an IPv6 address with a port.
    }
  }
  const items = value.split(',');
  return items.length >= LIST_ITEMS_MIN ? items : undefined;
}

function formatValue(value: string): string {
  const text = value.length > VALUE_LENGTH_MAX ? `${value.slice(0, VALUE_LENGTH_MAX)}...` : value;
  // Format JSON and empty values as code, to set them apart from the surrounding text.
  return /^[\w@%+=:,./?*~-]+$/.test(text) ? text : codeSpan(text || '""');
}
