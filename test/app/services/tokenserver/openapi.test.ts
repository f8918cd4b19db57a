/** Checks that the token server's OpenAPI document matches its code. */

import { readFile } from 'node:fs/promises';
import { expect, test } from '@jest/globals';
import { tokenServerDocument } from '../../../../app/services/tokenserver/openapi.ts';
import { tokenResponse } from '../../../../app/services/tokenserver/token-response.ts';
import { startTokenService } from '../../../support/token-service.ts';

test('the committed document is up to date (regenerate with npm run openapi)', async () =>
  expect(JSON.parse(await readFile('docs/openapi/tokenserver.json', 'utf8'))).toEqual(tokenServerDocument()));

test('the token response matches the documented schema', async () => {
  const service = await startTokenService();
  const { body } = await service.ask({ authorization: `BrowserID ${service.assertion()}` });
  expect(tokenResponse.parse(body)).toEqual(body);
  await service.close();
});
