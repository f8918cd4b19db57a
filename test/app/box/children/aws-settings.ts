/**
 * Runs a box and Caddy with an instance's settings in a network namespace, and prints what a user observed as JSON.
 * Only the data folder, the CA and the AWS endpoint differ from the instance's.
 */

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setDefaultCACertificates } from 'node:tls';
import type { BrowserContext, Page } from 'playwright-core';
import { createAccountsClient } from '../../../../app/client/client.ts';
import { startBox } from '../../../../tools/rigs/box.ts';
import { problemsIn, startBareBrowser } from '../../../../tools/rigs/browser.ts';
import { eventually } from '../../../../tools/waiting.ts';
import { createEncryptingDevice } from '../../../support/encrypting-device.ts';
import { scanScreenshot, simulatePhone } from '../../../support/simulated-phone.ts';
import { requestStorageToken } from '../../../support/sync-requests.ts';

export type Observations = Awaited<ReturnType<typeof observe>>;
type Settings = Readonly<Record<string, string>>;

const [folder = ''] = process.argv.slice(2);
const settings: { box: Settings; caddy: Settings } = JSON.parse(readFileSync(join(folder, 'settings.json'), 'utf8'));
const ACCOUNTS_URL = `https://${settings.caddy['CADDY_SITE']}`;
const TOKENS_URL = `https://${settings.caddy['CADDY_TOKENS_SITE']}/1.0/sync/1.5`;
const AWS_PORT = 4566;
const AWS_CONFIG = `[default]
endpoint_url = http://127.0.0.1:${AWS_PORT}
aws_access_key_id = test
aws_secret_access_key = test
`;
const POLLING = { timeoutMs: 60_000, intervalMs: 100 };
const USER = { email: 'ana@example.org', password: 'a long password' };
const LOGIN = { id: 'bank', hostname: 'https://bank.example', username: 'ana', password: 'secret of the bank' };

/** Stands in for SES. Like SQS with an empty bounce queue, it keeps other calls waiting. @returns a live list of emails */
async function startAws(): Promise<readonly string[]> {
  const emails: string[] = [];
  const server = createServer(async (request, response) => {
    if (request.url !== '/v2/email/outbound-emails') return;
    const { Content } = (await json(request)) as { Content: { Raw: { Data: string } } };
    emails.push(Buffer.from(Content.Raw.Data, 'base64').toString());
    response.end('{"MessageId":"1"}');
  });
  await once(server.listen(AWS_PORT, '127.0.0.1'), 'listening');
  return emails;
}

/** Starts Caddy with its own CA in place of ACME, and trusts that CA in this process. */
async function startCaddy(): Promise<void> {
  const env = { PATH: process.env['PATH'], XDG_DATA_HOME: folder, XDG_CONFIG_HOME: folder, ...settings.caddy };
  const adapt = ['adapt', '--adapter', 'caddyfile', '--config', 'app/host/units/picl-idp.caddyfile'];
  const config = JSON.parse(execFileSync('caddy', adapt, { env, encoding: 'utf8' }));
  config.apps.tls.automation.policies = [{ issuers: [{ module: 'internal' }] }];
  config.apps.pki = { certificate_authorities: { local: { install_trust: false } } };
  config.logging.logs.default.level = 'ERROR';
  const file = join(folder, 'caddy.json');
  writeFileSync(file, JSON.stringify(config));
  spawn('caddy', ['run', '--config', file], { env, stdio: ['ignore', 'ignore', 'inherit'] });
  await eventually(async () => {
    setDefaultCACertificates([readFileSync(join(folder, 'caddy/pki/authorities/local/root.crt'), 'utf8')]);
    for (const url of [ACCOUNTS_URL, TOKENS_URL]) await (await fetch(url)).bytes();
  }, POLLING);
}

async function signIn(page: Page, path: string, form: string): Promise<void> {
  await page.goto(ACCOUNTS_URL + path);
  await page.locator(`#${form} [name=email]`).fill(USER.email);
  await page.locator(`#${form} [name=password]`).fill(USER.password);
  await page.keyboard.press('Enter');
}

async function pair(computer: Page, phoneContext: BrowserContext) {
  const phone = await simulatePhone(phoneContext, ACCOUNTS_URL);
  await signIn(computer, '/pair', 'pair-password');
  await phone.open(await scanScreenshot(computer, await computer.locator('#qr-code').screenshot()));
  const number = await phone.confirm();
  await computer.locator('#pair-approve button[type=submit]:enabled').waitFor();
  await computer.keyboard.type(number);
  await computer.keyboard.press('Enter');
  const { access_token, key } = await phone.redeem();
  await computer.locator('#pair-ended').waitFor();
  const token = await requestStorageToken(TOKENS_URL, access_token, key.kid);
  return {
    pairingOutcome: await computer.locator('#pair-outcome').innerText(),
    phoneEndpoint: token.body.api_endpoint,
  };
}

async function restoreDeleted(page: Page): Promise<void> {
  await signIn(page, '/pages/password_history', 'history-password');
  await page.getByRole('button', { name: 'Restore', exact: true }).click();
  await page.getByRole('status').getByText('restored.').waitFor();
}

async function observe() {
  const emails = await startAws();
  const dataFolder = join(folder, 'volume/box');
  mkdirSync(dataFolder, { recursive: true, mode: 0o700 });
  // The box passes no other AWS variables to its services.
  const environment = { AWS_CONFIG_FILE: join(folder, 'aws-config'), AWS_EC2_METADATA_DISABLED: 'true' };
  writeFileSync(environment.AWS_CONFIG_FILE, AWS_CONFIG);
  await startBox({ variables: { ...settings.box, BOX_DATA_FOLDER: dataFolder }, environment, dataFolder });
  await startCaddy();

  const strangerErrno = await createAccountsClient({ url: ACCOUNTS_URL })
    .createAccount({ ...USER, email: 'stranger@example.com' })
    .then(
      () => undefined,
      (error: { errno: number }) => error.errno,
    );
  const readCode = async () => {
    const code = /^x-verify-code: (\w+)/im.exec(emails.join('\n'))?.[1];
    if (code === undefined) throw new Error('SES has received no verification email');
    return code;
  };
  const urls = { accountsUrl: ACCOUNTS_URL, tokensUrl: TOKENS_URL };
  const device = await createEncryptingDevice(urls, USER, () => eventually(readCode, POLLING));
  await device.upload([LOGIN]);
  await device.remove([LOGIN]);
  const loginsBeforeRestore = await device.logins();

  const browser = await startBareBrowser();
  const options = { locale: 'en-US', ignoreHTTPSErrors: true };
  const [computer, phone] = await Promise.all([browser.newContext(options), browser.newContext(options)]);
  const problems = [computer, phone].map(problemsIn);
  const origins = new Set<string>();
  for (const context of [computer, phone]) {
    context.setDefaultTimeout(POLLING.timeoutMs);
    context.on('request', (request) => origins.add(new URL(request.url()).origin));
  }
  const page = await computer.newPage();
  const pairing = await pair(page, phone);
  await restoreDeleted(page);
  await browser.close();
  return {
    strangerErrno,
    ...pairing,
    loginsBeforeRestore,
    loginsAfterRestore: await device.logins(),
    pageOrigins: [...origins],
    pageProblems: problems.flat(),
    besideDataFolder: readdirSync(join(folder, 'volume')),
  };
}

// The end of the namespace's first process also ends the box and Caddy.
process.stdout.write(JSON.stringify(await observe()), () => process.exit());
