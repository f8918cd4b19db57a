/** Prints the end of a failed bake's log, because Image Builder's own error names only the step. */

import { CloudWatchLogs } from '@aws-sdk/client-cloudwatch-logs';
import { awsErrorText, timeoutOptions, withClient } from '../../app/platform/aws/aws.ts';

/** Leaves room for Image Builder's own lines, which follow the output of the failed step. */
const TAIL_LINES = 60;
/** A page has up to 1 MB, and may be empty. */
const PAGES_MAX = 100;

export interface BakeLog {
  readonly region: string;
  readonly logGroupName: string;
  /** In ms since the epoch. Earlier bakes have written to the same group. */
  readonly startTime: number;
}

/** Never throws, so that the bake's failure remains the error that is reported. */
export async function printBakeLog(bakeLog: BakeLog, log: (line: string) => void): Promise<void> {
  const { region, logGroupName, startTime } = bakeLog;
  const since = new Date(startTime).toISOString();
  const command = `aws logs tail ${logGroupName} --region ${region} --since ${since}`;
  try {
    const lines = await readTail(bakeLog);
    if (lines.length === 0) return log(`the failed bake has logged nothing so far. To look again: ${command}`);
    log(`the end of the failed bake's log follows. To read all of it: ${command}`);
    for (const line of lines) log(`  ${line}`);
  } catch (error) {
    log(`cannot read the failed bake's log (${awsErrorText(error)}). To read it: ${command}`);
  }
}

function readTail({ region, logGroupName, startTime }: BakeLog): Promise<readonly string[]> {
  return withClient(new CloudWatchLogs({ region }), async (client) => {
    let tail: readonly string[] = [];
    let nextToken: string | undefined;
    for (let pageCount = 0; pageCount < PAGES_MAX; pageCount++) {
      const page = await client.filterLogEvents({ logGroupName, startTime, nextToken }, timeoutOptions());
      const lines = (page.events ?? []).flatMap(({ message = '' }) => message.match(/[^\r\n]+/g) ?? []);
      tail = [...tail, ...lines].slice(-TAIL_LINES);
      nextToken = page.nextToken;
      if (nextToken === undefined) return tail;
    }
    throw new Error(`it has more than ${PAGES_MAX} pages`);
  });
}
