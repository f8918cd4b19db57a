/** Scans logs for secrets and email addresses. */

/** An email address, plain or URL-encoded. */
const ADDRESS = /[\w.+-]+(?:@|%40)[\w-]+(?:\.[\w-]+)+/gi;
/**
 * At least 32 bytes of hex. This matches tokens, token IDs, keys, key bundles and authPW, with any prefix. Hashes of
 * public values in our logs are shorter.
 */
const LONG_HEX = /[0-9a-f]{64,}/gi;
const HAWK_HEADER = /\b(?:Hawk id|mac|nonce)=/gi;

/**
 * Finds values that must never be logged.
 * @param known additional literal secrets, such as passwords and email codes.
 * @returns each match with its log line.
 */
export function leakedSecrets(logs: string, known: readonly string[]): readonly { secret: string; line: string }[] {
  return logs.split('\n').flatMap((line) => {
    const shapes = [ADDRESS, LONG_HEX, HAWK_HEADER].flatMap((shape) => line.match(shape) ?? []);
    const words = known.filter((secret) => line.includes(secret));
    return [...shapes, ...words].map((secret) => ({ secret, line }));
  });
}
