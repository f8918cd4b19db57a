/** The command that starts a test node's JVM, tuned for seven nodes that share a few cores. */

import { findJava } from '../../../app/box/cassandra/java.ts';
import { QUICK_START } from '../../../app/cassandra/node/configuration/java-arguments.ts';

/**
 * Linux may delay a thread's timer by this long, to wake several threads at once. Cassandra's request threads poll
 * their queues with sleeps of microseconds, which otherwise take a fifth of the cluster's CPU time.
 */
const TIMER_SLACK_NS = 500_000;

/** These flags save CPU time without changing Cassandra's delays, so every node gets them. */
const QUICK_JVM_FLAGS = QUICK_START.filter((flag) => flag.startsWith('-XX:'));

/** Each program replaces itself with the next, so the spawned process is the JVM. */
export function javaCommand({ folder, argumentsFile }: { folder: string; argumentsFile: string }): string[] {
  // The last `sh` becomes the script's `$0`.
  const withTimerSlack = ['sh', '-c', `echo ${TIMER_SLACK_NS} > /proc/self/timerslack_ns && exec "$@"`, 'sh'];
  const killedWithSupervisor = ['setpriv', '--pdeathsig', 'KILL'];
  return [
    ...withTimerSlack,
    ...killedWithSupervisor,
    findJava().program,
    ...QUICK_JVM_FLAGS,
    // Java unpacks libraries into its temp directory, and leaves them there when it is killed.
    `-Djava.io.tmpdir=${folder}`,
    `@${argumentsFile}`,
  ];
}
