/** Tests the timeout of AWS calls, with the SDK and a local server. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { paginateListSecrets, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { afterEach, expect, jest, test } from '@jest/globals';
import { awsErrorText, timeoutOptions, withClient } from '../../../app/platform/aws/aws.ts';

afterEach(() => void jest.restoreAllMocks());

test('each page has its own timeout, which ends a stalled request', async () => {
  const timeouts: AbortController[] = [];
  jest.spyOn(AbortSignal, 'timeout').mockImplementation(() => {
    const timeout = new AbortController();
    timeouts.push(timeout);
    return timeout.signal;
  });
  const expireAll = () => {
    for (const timeout of timeouts) timeout.abort();
  };
  let pages = 0;
  await using server = createServer((_request, response) =>
    pages < 2 ? response.end('{"NextToken":"more"}') : expireAll(),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };

  const listing = withClient(
    new SecretsManagerClient({ endpoint, region: 'us-east-1', credentials }),
    async (client) => {
      for await (const _page of paginateListSecrets({ client }, {}, timeoutOptions())) {
        pages += 1;
        expireAll();
      }
    },
  );
  expect(await listing.catch(awsErrorText)).toBe('no response within 30 s');
  expect(pages).toBe(2);
});
