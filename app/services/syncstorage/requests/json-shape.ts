/** Bounds the depth and the number of values in JSON before it is parsed: parsing 2.5 MB of tiny values takes 0.5 s and 300 MB. */

import { endOfJsonString } from '../../../platform/json-depth.ts';
import { badRequest } from '../errors.ts';
import { BOUNDS } from '../limits.ts';

/** Text that is not JSON may pass; the parser rejects it. @throws StorageRefused 400 */
export function checkJsonShape(text: string): void {
  const tokens = /["[\]{},]/g;
  let [depth, values, strings] = [0, 0, 0];
  for (let token = tokens.exec(text); token !== null; token = tokens.exec(text)) {
    if (token[0] === '"') {
      strings += 1;
      tokens.lastIndex = endOfJsonString(text, token.index) + 1;
    } else if (token[0] === ']' || token[0] === '}') depth -= 1;
    else {
      values += 1;
      if (token[0] !== ',') depth += 1;
    }
    if (depth < 0) throw badRequest('the body is not JSON', 'invalidRecord');
    if (depth > BOUNDS.jsonDepth)
      throw badRequest(`the body is nested more than ${BOUNDS.jsonDepth} levels deep`, 'invalidRecord');
    // A field has up to two strings.
    if (Math.max(values, strings / 2) > BOUNDS.jsonValues)
      throw badRequest(`the body has more than ${BOUNDS.jsonValues} JSON values`, 'tooLarge');
  }
}
