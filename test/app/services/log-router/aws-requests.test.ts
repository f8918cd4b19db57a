/** Tests SigV4 signing against the example in the AWS documentation. */

import { expect, test } from '@jest/globals';
import { bucketUrl, createRequestSigner } from '../../../../app/services/log-router/aws-requests.ts';

const EMPTY_BODY_HASH = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855';
const credentials = async () => ({
  accessKeyId: 'AKIAIOSFODNN7EXAMPLE',
  secretAccessKey: 'wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY',
});

test('a request to S3 has the signature of the documented example', async () => {
  const now = () => Date.parse('2013-05-24T00:00:00Z');
  const sign = await createRequestSigner({ service: 's3', region: 'us-east-1', credentials, now });
  const url = new URL('https://examplebucket.s3.amazonaws.com/test.txt');
  const headers = await sign({ method: 'GET', url, headers: { range: 'bytes=0-9' }, bodyHash: EMPTY_BODY_HASH });
  expect(headers['authorization']).toBe(
    [
      'AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request',
      'SignedHeaders=host;range;x-amz-content-sha256;x-amz-date',
      'Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41',
    ].join(', '),
  );
});

test('the bucket URL defaults to AWS and honors AWS_ENDPOINT_URL_S3', () => {
  expect(bucketUrl('lines', 'us-east-1', {})).toBe('https://lines.s3.us-east-1.amazonaws.com');
  expect(bucketUrl('lines', 'us-east-1', { AWS_ENDPOINT_URL_S3: 'http://127.0.0.1:1' })).toBe(
    'http://127.0.0.1:1/lines',
  );
});
