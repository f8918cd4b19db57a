/** Prints warnings that limit what a command's result covers, and keeps them for a report that is read without stderr. */

const printed = new Set<string>();

export function warn(message: string): void {
  printed.add(message);
  console.error(`warning: ${message}`);
}

/** Returns each distinct warning of this process, oldest first. */
export function printedWarnings(): readonly string[] {
  return [...printed];
}
