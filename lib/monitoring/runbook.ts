/** Builds links from alarms to their runbook entries. */

const RUNBOOK = 'docs/runbook.md';

/** Returns the link for an alarm's description. @param title the title of the runbook entry. */
export function runbookLink(title: string, runbookUrl: string = RUNBOOK): string {
  return `Runbook: ${runbookUrl}#${anchorOf(title)}`;
}

/** Returns the anchor that GitHub generates for a Markdown heading. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^a-z0-9 -]/g, '')
    .replaceAll(' ', '-');
}
