/** Tests the SES transport and its bounce notifications. */

import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, test } from '@jest/globals';
import { openMailer } from '../../../app/mail/mailer.ts';
import { renderMail } from '../../../app/mail/render.ts';
import { openSesTransport } from '../../../app/mail/transport-ses.ts';
import { readQueue } from '../../../app/platform/aws/queue-reader.ts';
import { readBounceMessage } from '../../../app/services/dbwriter/bounces.ts';
import { until } from '../../../tools/waiting.ts';
import { withFakeTimers } from '../../support/fake-timers.ts';
import { SILENT } from '../../support/store-fixture.ts';
import { CODE, ID, SETTINGS, TO, UID } from './fixture.ts';

const closing: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closing.splice(0).reverse()) await close();
});

/** Starts an AWS stub that responds by target or path. If the callback returns undefined, the request hangs. */
async function startAws(
  answer: (target: string, body: string) => { status?: number; body: unknown } | undefined,
): Promise<string> {
  const server = createServer((request, response) => {
    let text = '';
    request.on('data', (chunk) => {
      text += chunk;
    });
    request.on('end', () => {
      const answered = answer(String(request.headers['x-amz-target'] ?? request.url), text);
      if (answered === undefined) return;
      const { status = 200, body } = answered;
      response.writeHead(status, { 'content-type': 'application/x-amz-json-1.0' }).end(JSON.stringify(body));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  closing.push(() => {
    server.closeAllConnections();
    server.close();
  });
  Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('SES sends the email as rendered', async () => {
  let sent = '';
  process.env['AWS_ENDPOINT_URL_SESV2'] = await startAws((_target, body) => {
    sent = Buffer.from(JSON.parse(body).Content.Raw.Data, 'base64').toString();
    return { body: { MessageId: 'x' } };
  });
  const mailer = openMailer({ ...SETTINGS, transport: await openSesTransport({ region: 'us-east-1' }) });
  await mailer.send({ kind: 'verify-email', to: 'somebody@example.org', uid: UID, code: CODE, context: {} }, ID);
  expect(sent).toContain(`X-Verify-Code: ${CODE}`);
  expect(sent).toContain('Subject: Verify your Firefox Account');
  mailer.close();
});

test('SES blames a malformed address, not the server', async () => {
  process.env['AWS_ENDPOINT_URL_SESV2'] = await startAws(() => ({ body: { MessageId: 'x' } }));
  const mailer = openMailer({ ...SETTINGS, transport: await openSesTransport({ region: 'us-east-1' }) });
  closing.push(() => mailer.close());
  const sending = mailer.send({ kind: 'email-verified', to: '.ana@example.org', context: {} }, ID);
  await expect(sending).rejects.toMatchObject({ fault: 'address' });
});

test('SES uses a configuration set only if one is configured', async () => {
  const named: unknown[] = [];
  process.env['AWS_ENDPOINT_URL_SESV2'] = await startAws((_target, body) => {
    named.push(JSON.parse(body).ConfigurationSetName);
    return { body: { MessageId: 'x' } };
  });
  const mail = renderMail({ kind: 'email-verified', to: TO, context: {} }, { ...SETTINGS, id: ID });
  for (const configurationSet of ['prod', undefined]) {
    const transport = await openSesTransport({ region: 'us-east-1', configurationSet });
    await transport.send(mail, new AbortController().signal);
    transport.close();
  }
  expect(named).toEqual(['prod', undefined]);
});

test('SES retries a hung request and aborts at the deadline', async () => {
  let requests = 0;
  const timeIsUp = new AbortController();
  const firstArrived = Promise.withResolvers<void>();
  const answers = [undefined, { body: { MessageId: 'x' } }];
  process.env['AWS_ENDPOINT_URL_SESV2'] = await startAws(() => {
    requests += 1;
    firstArrived.resolve();
    if (requests === 3) timeIsUp.abort();
    return answers.shift();
  });
  const mail = renderMail({ kind: 'email-verified', to: TO, context: {} }, { ...SETTINGS, id: ID });
  const impatient = await openSesTransport({ region: 'us-east-1', attemptTimeoutMs: 5000 });
  await withFakeTimers(async (advance) => {
    const sending = impatient.send(mail, new AbortController().signal);
    await firstArrived.promise;
    await advance(5000);
    // The SDK's backoff before its retry.
    await advance(1000);
    await sending;
  });
  expect(requests).toBe(2);
  const transport = await openSesTransport({ region: 'us-east-1' });
  await expect(transport.send(mail, timeIsUp.signal)).rejects.toMatchObject({ fault: 'server' });
  expect(requests).toBe(3);
  for (const { close } of [impatient, transport]) close();
});

describe('a bounce notification', () => {
  const bounce = (bounceType: string, emailAddress: string) => ({
    notificationType: 'Bounce',
    bounce: { bounceType, bouncedRecipients: [{ emailAddress }] },
  });
  const complaint = {
    notificationType: 'Complaint',
    complaint: { complainedRecipients: [{ emailAddress: 'c@example.org' }] },
  };
  const bySns = (notification: object) =>
    JSON.stringify({ Type: 'Notification', Message: JSON.stringify(notification) });

  test('is parsed with or without an SNS envelope', () => {
    expect(readBounceMessage(bySns(bounce('Permanent', 'a@example.org')))).toEqual([
      { kind: 'bounce', email: 'a@example.org' },
    ]);
    expect(readBounceMessage(JSON.stringify(complaint))).toEqual([{ kind: 'complaint', email: 'c@example.org' }]);
    expect(readBounceMessage(bySns(bounce('Transient', 'a@example.org')))).toEqual([]);
  });

  test('is parsed from a configuration set event', () => {
    const { bounce: permanent } = bounce('Permanent', 'a@example.org');
    const { complaint: complained } = complaint;
    const mail = { messageId: '1', tags: { 'ses:configuration-set': ['prod'] } };
    expect(readBounceMessage(bySns({ eventType: 'Bounce', bounce: permanent, mail }))).toEqual([
      { kind: 'bounce', email: 'a@example.org' },
    ]);
    expect(readBounceMessage(bySns({ eventType: 'Complaint', complaint: complained, mail }))).toEqual([
      { kind: 'complaint', email: 'c@example.org' },
    ]);
  });

  test('is not recognized in other messages', () => {
    for (const body of [
      '',
      '{',
      '{}',
      'null',
      '{"Message":"x"}',
      '{"notificationType":"Delivery"}',
      '{"eventType":"Send"}',
    ])
      expect(readBounceMessage(body)).toBeUndefined();
  });

  test('is deleted once handled, redelivered after a failure, and dropped if invalid', async () => {
    const queue = new Map([
      ['1', bySns(bounce('Permanent', 'a@example.org'))],
      ['2', 'poison'],
      ['3', bySns(complaint)],
    ]);
    const url = await startAws((target, body) => {
      if (target.endsWith('DeleteMessage')) queue.delete(JSON.parse(body).ReceiptHandle);
      const Messages = [...queue].map(([id, Body]) => ({
        MessageId: id,
        ReceiptHandle: id,
        Body,
        MD5OfBody: createHash('md5').update(Body).digest('hex'),
      }));
      return { body: target.endsWith('ReceiveMessage') ? { Messages } : {} };
    });
    process.env['AWS_ENDPOINT_URL_SQS'] = url;
    const handled: string[] = [];
    let failures = 1;
    const { promise, resolve } = Promise.withResolvers<void>();
    const polling = await readQueue({
      queueUrl: `${url}/queue`,
      region: 'us-east-1',
      log: SILENT,
      retryMs: 10,
      onMessage: async (body) => {
        for (const { kind, email } of readBounceMessage(body) ?? []) {
          if (kind === 'complaint' && failures > 0) {
            failures -= 1;
            throw new Error('the store is gone');
          }
          handled.push(email);
          if (kind === 'complaint') resolve();
        }
      },
    });
    await promise;
    await until('an empty queue', () => queue.size === 0);
    await polling.stop();
    expect(handled).toEqual(['a@example.org', 'c@example.org']);
    expect(queue.size).toBe(0);
  });
});
