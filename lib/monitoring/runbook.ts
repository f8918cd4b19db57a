/** Builds links from alarms to their runbook entries. */

const RUNBOOK = 'docs/runbook.md';

/** Returns the link for an alarm's description. @param article the title of the runbook entry. */
export function runbookLink(article: string): string {
  return `Runbook: ${RUNBOOK}#${anchorOf(article)}`;
}

/** Returns the anchor that GitHub generates for a Markdown heading. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^a-z0-9 -]/g, '')
    .replaceAll(' ', '-');
}
