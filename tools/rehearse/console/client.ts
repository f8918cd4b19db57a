/** Sends a console request to a running rehearsal from another terminal. */

import { connect } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { FOLDER } from './place.ts';
import { type Answer, type ConsoleRequest, SOCKET } from './protocol.ts';

/** @throws Error if no rehearsal is running or the request fails. */
export async function ask(request: ConsoleRequest, onLine: (line: string) => void): Promise<unknown> {
  const socket = connect(join(FOLDER, SOCKET));
  const failed = new Promise<never>((_, reject) => {
    socket.once('error', (cause) =>
      reject(new Error('no rehearsal is running: start one with npm run rehearse', { cause })),
    );
  });
  const answered = (async () => {
    socket.write(`${JSON.stringify(request)}\n`);
    for await (const line of createInterface({ input: socket })) {
      const answer = JSON.parse(line) as Answer;
      if ('line' in answer) onLine(answer.line);
      else if ('fault' in answer) throw new Error(answer.fault);
      else return answer.done;
    }
    throw new Error('the rehearsal exited before responding');
  })();
  try {
    return await Promise.race([answered, failed]);
  } finally {
    socket.destroy();
  }
}
