/**
 * The sandbox program of the AWS endpoint test. It starts emulated AWS and a minimal instance, calls AWS as the
 * instance and as an operator, and prints the results as JSON. Its argument is the AWS CLI's directory.
 */

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { startMoto } from '../../../../tools/moto/moto.ts';
import { startAwsEndpoints } from '../../../../tools/rehearse/aws/aws.ts';
import { createRehearsalCa } from '../../../../tools/rehearse/ca.ts';
import { INTERNET } from '../../../../tools/rehearse/types.ts';
import { ACCOUNT, LINK, MACHINE, NETWORK, REGION, ROLE, registryWith } from './aws-fixtures.ts';
import { run, runInNamespace } from './run-in-namespace.ts';

const ADDRESS = '10.40.8.4';
const GATEWAY = '10.40.8.1';
const NAMES = ['secretsmanager', 'sts', 'ssm', 'ssmmessages'].map((service) => `${service}.${REGION}.amazonaws.com`);
const SECRET = 'picl-idp/loadtest/own';
const PAGE = "require('node:http').createServer((_, answer) => answer.end('in the machine')).listen(8025, '127.0.0.1')";
const POLL_INTERVAL_MS = 100;
const POLLS_MAX = 200;

/** Redirects the metadata address to the emulated service, as a region's router does. */
const NETWORK_STEPS = `
ip addr add ${INTERNET.aws}/32 dev lo
ip addr add ${INTERNET.metadata}/32 dev lo
ip addr add ${INTERNET.mailboxes}/32 dev lo
ip netns add ${MACHINE.name}
ip link add machine type veth peer name ens5 netns ${MACHINE.name}
ip addr add ${GATEWAY}/24 dev machine
ip link set machine up
ip -n ${MACHINE.name} link set lo up
ip -n ${MACHINE.name} addr add ${ADDRESS}/24 dev ens5
ip -n ${MACHINE.name} link set ens5 up
ip -n ${MACHINE.name} route add default via ${GATEWAY}
nft add table ip room
nft 'add chain ip room pre { type nat hook prerouting priority -100; }'
nft add rule ip room pre ip daddr 169.254.169.254 tcp dport 80 dnat to ${INTERNET.metadata}
mount --bind /run/hosts /etc/hosts`;

/** Like our services, this program uses the default endpoints and the instance's credentials. */
const PROGRAM = `
import sm from '@aws-sdk/client-secrets-manager';
import sts from '@aws-sdk/client-sts';
const region = '${REGION}';
const { SecretString: secret } = await new sm.SecretsManagerClient({ region }).send(new sm.GetSecretValueCommand({ SecretId: '${SECRET}' }));
const { Arn: identity } = await new sts.STSClient({ region }).send(new sts.GetCallerIdentityCommand());
console.log(JSON.stringify({ secret, identity }));`;

writeFileSync('/run/hosts', NAMES.map((name) => `${INTERNET.aws} ${name}\n`).join(''));
execFileSync('sh', ['-euc', NETWORK_STEPS], { stdio: 'inherit' });
// Start the process as PID 1 of its own namespace, like a container's init.
spawn('ip', [
  'netns',
  'exec',
  MACHINE.name,
  'unshare',
  '--pid',
  '--mount-proc',
  '--fork',
  process.execPath,
  '-e',
  PAGE,
]);

const moto = await startMoto({ accountId: ACCOUNT });
const authority = await createRehearsalCa();
writeFileSync('/run/authority.pem', authority.certificate);
const secret = { Name: SECRET, SecretString: 'a secret' };
await moto.call({ service: 'secretsmanager', region: REGION, operation: 'CreateSecret', parameters: secret });
const machine = { ...MACHINE, links: [{ ...LINK, address: ADDRESS }] };
const aws = await startAwsEndpoints(
  { account: ACCOUNT, moto, authority, registry: registryWith({ ...NETWORK, ...ROLE }) },
  {
    machines: { running: [machine], run: (_, command) => runInNamespace(machine.name, command) },
    balancers: { health: () => [] },
    deployment: {
      stacks: [],
      delete: async () => undefined,
      cancelUpdate: async () => undefined,
      continueRollback: async () => undefined,
    },
  },
);

writeFileSync('/run/program.mjs', PROGRAM);
const program = `env -i NODE_EXTRA_CA_CERTS=/run/authority.pem ${process.execPath} --input-type=module < /run/program.mjs`;
const service = await runInNamespace(machine.name, program);
const calls = aws.calls.map(({ operation, caller, status }) => `${caller} ${operation} ${status}`);

const [awsCliFolder = ''] = process.argv.slice(2);
const operator = {
  ...process.env,
  AWS_ENDPOINT_URL: aws.url,
  AWS_DEFAULT_REGION: REGION,
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_ACCESS_KEY_ID: 'operator',
  AWS_SECRET_ACCESS_KEY: 'operator',
  PATH: `${process.cwd()}/tools/rehearse/session:${process.env['PATH']}`,
};
const session = `${awsCliFolder}/bin/python -m awscli ssm start-session --target ${machine.instanceId}`;
const shell = await run('sh', ['-c', `echo 'ip -4 -o addr show ens5; echo $$' | ${session}`], operator);

const remoteServer = createServer((_, response) => response.end('beyond the machine'));
await once(remoteServer.listen(9042, GATEWAY), 'listening');

/** Fetches a page through a forwarded port. */
async function readThrough(document: string, parameters: string, port: number): Promise<string> {
  const options = `--document-name ${document} --parameters ${parameters},localPortNumber=${port}`;
  const child = spawn('sh', ['-c', `exec ${session} ${options}`], {
    env: operator,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  try {
    for (let poll = 0; poll < POLLS_MAX; poll += 1) {
      const response = await fetch(`http://127.0.0.1:${port}`).catch(() => undefined);
      if (response !== undefined) return await response.text();
      await sleep(POLL_INTERVAL_MS);
    }
    return 'nothing';
  } finally {
    child.kill('SIGKILL');
  }
}
const forwarded = [
  await readThrough('AWS-StartPortForwardingSession', 'portNumber=8025', 18_025),
  await readThrough('AWS-StartPortForwardingSessionToRemoteHost', `host=${GATEWAY},portNumber=9042`, 19_042),
];
console.log(JSON.stringify({ service, calls, shell, forwarded }));
// Exiting also kills everything else in the sandbox.
process.exit();
