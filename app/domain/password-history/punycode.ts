/** Converts international host names for display. Browsers offer only the opposite direction. @see RFC 3492 */

const BASE = 36;
const T_MIN = 1;
const T_MAX = 26;
const SKEW = 38;
const DAMP = 700;
const INITIAL_BIAS = 72;
const INITIAL_CODE_POINT = 128;
const CODE_POINT_MAX = 0x10ffff;
const DIGITS = 'abcdefghijklmnopqrstuvwxyz0123456789';
/** A DNS label has at most 63 characters. */
const ENCODED_LABEL = /(?<![\w-])xn--([a-z\d-]{1,59})(?![\w-])/g;

/** Decodes the Punycode labels of an origin. Malformed ones stay as they are. */
export function toUnicode(origin: string): string {
  return origin.replace(ENCODED_LABEL, (label, encoded: string) => decode(encoded) ?? label);
}

function decode(encoded: string): string | undefined {
  const delimiter = encoded.lastIndexOf('-');
  const output = [...encoded.slice(0, Math.max(0, delimiter))];
  const digits = [...encoded.slice(delimiter + 1)].map((character) => DIGITS.indexOf(character));
  if (digits.length === 0) return undefined;
  let codePoint = INITIAL_CODE_POINT;
  let bias = INITIAL_BIAS;
  for (let position = 0, isFirst = true; digits.length > 0; position += 1, isFirst = false) {
    const delta = takeNumber(digits, bias);
    if (delta === undefined) return undefined;
    const length = output.length + 1;
    bias = nextBias(Math.floor(delta / (isFirst ? DAMP : 2)), length);
    codePoint += Math.floor((position + delta) / length);
    if (codePoint > CODE_POINT_MAX) return undefined;
    position = (position + delta) % length;
    output.splice(position, 0, String.fromCodePoint(codePoint));
  }
  return output.join('');
}

/** Removes one variable-length integer from the digits. @returns undefined if they end before it does */
function takeNumber(digits: number[], bias: number): number | undefined {
  for (let value = 0, weight = 1, level = BASE; ; level += BASE) {
    const digit = digits.shift();
    if (digit === undefined) return undefined;
    value += digit * weight;
    const threshold = Math.min(T_MAX, Math.max(T_MIN, level - bias));
    if (digit < threshold) return value;
    weight *= BASE - threshold;
  }
}

function nextBias(dampedDelta: number, length: number): number {
  let delta = dampedDelta + Math.floor(dampedDelta / length);
  let level = 0;
  for (; delta > ((BASE - T_MIN) * T_MAX) / 2; level += BASE) delta = Math.floor(delta / (BASE - T_MIN));
  return level + Math.floor((BASE * delta) / (delta + SKEW));
}
