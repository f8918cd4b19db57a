/** Preloaded into a box. Each SIGUSR2 sets its clock ahead by a little more than the ten minutes of an idle lease. */

const SKIPPED_MS = 602_000;
const { now } = Date;
let offsetMs = 0;

Date.now = () => now() + offsetMs;
process.on('SIGUSR2', () => {
  offsetMs += SKIPPED_MS;
  process.stdout.write('skipped the lease\n');
});
