/**
 * The load generator's entry point: `loadtest.js PLAN`, where PLAN is the load plan as base64url-encoded JSON. Without
 * a plan, it prints this host's scrypt and RSA speed.
 */

import { describeError } from '../platform/log/log-errors.ts';
import { runGenerator } from './generator.ts';
import type { Plan } from './plan.ts';
import { measureCpuSpeed } from './speed.ts';

const [encodedPlan] = process.argv.slice(2);
// An error on stdout means that the process that reads the results has exited, so stop sending load.
process.stdout.on('error', () => process.exit(1));

try {
  if (encodedPlan === undefined) {
    console.log(JSON.stringify(await measureCpuSpeed()));
  } else {
    const plan = JSON.parse(Buffer.from(encodedPlan, 'base64url').toString()) as Plan;
    if (plan.format !== 1) throw new Error(`plan format: got ${plan.format}, allowed: 1; deploy the current release`);
    await runGenerator(plan, (line) => console.log(JSON.stringify(line)));
  }
} catch (error) {
  console.error(describeError(error).message);
  process.exit(1);
}
