/** Makes text from users safe to print on a terminal. */

/** C0 and C1 controls, format characters (bidirectional controls among them) and line separators. Tab and line feed are harmless. */
const UNSAFE = /(?![\t\n])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/**
 * Replaces each character that a terminal would interpret with `\uXXXX`. A carriage return becomes a space instead. In
 * JSON text it can occur only between tokens, where an escape would be a syntax error.
 */
export function escapeForTerminal(text: string): string {
  return text.replace(UNSAFE, (character) =>
    character === '\r' ? ' ' : character.split('').map(escapeCodeUnit).join(''),
  );
}

function escapeCodeUnit(unit: string): string {
  return `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
