/** Generates log lines for the logging benchmarks, modeled on the request logs of the accounts API. */

export interface SampleLine {
  readonly id: string;
  /** The line as JSON. */
  readonly text: string;
}

/** @param prefix the id prefix, which must be unique within a benchmark */
export function generateLines(prefix: string, count: number): readonly SampleLine[] {
  const time = new Date().toISOString();
  return Array.from({ length: count }, (_, index) => {
    const id = `${prefix}-${index}`;
    const request = { requestId: `${id}-request`, route: '/v1/account/login', method: 'POST', statusCode: 200, ms: 12 };
    const fields = { level: 30, time, id, service: 'webhead', pid: 4711, uid: 'ab'.repeat(16), ...request };
    return { id, text: JSON.stringify({ ...fields, msg: 'the user logged in' }) };
  });
}
