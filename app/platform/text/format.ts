/** Formats sizes, times and shell words for messages. */

const KIB = 2 ** 10;
const MIB = 2 ** 20;
const GIB = 2 ** 30;

export function formatSize(bytes: number): string {
  if (bytes < MIB) return `${Math.ceil(bytes / KIB)} KiB`;
  return bytes < GIB ? `${(bytes / MIB).toFixed(1)} MiB` : `${(bytes / GIB).toFixed(1)} GiB`;
}

/** @param ms since the epoch @returns for example `2027-01-31 12:00 UTC` */
export function formatTime(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
}

/** Quotes an argument of a printed command, if a shell would otherwise change it. */
export function quoteForShell(word: string): string {
  return /^[\w:/=.@+,-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
