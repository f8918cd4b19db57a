/**
 * Tests the logging configuration with Cassandra's bundled logback: files are never renamed, and a restart appends to
 * the last one.
 */

import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from '@jest/globals';
import { findJava } from '../../../../../app/box/cassandra/java.ts';
import { logbackXml } from '../../../../../app/cassandra/node/configuration/logback.ts';
import { fetchCassandra } from '../../../../../cli/cassandra/jars.ts';
import { tempDir } from '../../../../support/temp-dir.ts';

const run = promisify(execFile);
const TEST_MS_MAX = 600_000;

const PROGRAM = `public class Lines {
  public static void main(String[] numbers) throws Exception {
    var log = org.slf4j.LoggerFactory.getLogger("org.apache.cassandra.Lines");
    for (int number = Integer.parseInt(numbers[0]); number < Integer.parseInt(numbers[1]); number++) {
      log.info("line {} of jane@example.org", number);
      // Logback looks at sizes from time to time.
      Thread.sleep(10);
    }
  }
}`;

const folder = tempDir();
let jars: string;
beforeAll(async () => {
  jars = await fetchCassandra();
  writeFileSync(join(folder, 'Lines.java'), PROGRAM);
  const small = logbackXml(`\${LOGS_DIRECTORY}`).replace('>64MB<', '>300<');
  writeFileSync(join(folder, 'logback.xml'), small);
}, TEST_MS_MAX);

/** @returns the program's output. */
async function writeLines(from: number, to: number): Promise<string> {
  const settings = ['-cp', `${jars}/*`, `-Dlogback.configurationFile=${join(folder, 'logback.xml')}`];
  const env = { PATH: process.env['PATH'], LOGS_DIRECTORY: join(folder, 'logs') };
  const { stdout } = await run(findJava().program, [...settings, join(folder, 'Lines.java'), `${from}`, `${to}`], {
    env,
  });
  return stdout;
}

const read = () => {
  const logs = join(folder, 'logs');
  return new Map(readdirSync(logs).map((name) => [name, readFileSync(join(logs, name), 'utf8')]));
};

test(
  'appends each line exactly once across a restart, with email addresses masked',
  async () => {
    expect(await writeLines(0, 22)).toBe('');
    const before = read();
    expect(before.size).toBeGreaterThan(1);
    await writeLines(22, 40);
    const after = read();
    for (const [name, text] of before) expect(after.get(name)?.startsWith(text)).toBe(true);
    const lines = [...after.values()].flatMap((text) => text.trimEnd().split('\n'));
    const numbers = lines.map((line) => Number(/ INFO \[main\] Lines - line (\d+) of …@…$/.exec(line)?.[1]));
    expect(numbers.toSorted((one, another) => one - another)).toEqual(
      Array.from({ length: 40 }, (_, number) => number),
    );
  },
  TEST_MS_MAX,
);
