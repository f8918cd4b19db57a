/** Runs the script of `review-comment.yml`, unchanged, against a stand-in for GitHub's API. */

import { execFile } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { BOT, type Fault, startGitHubApi, TOKEN } from '../support/github-api.ts';
import { tempDir } from '../support/temp-dir.ts';
import { scriptOf } from '../support/workflow-script.ts';

const WORKFLOW = readFileSync('.github/workflows/review-comment.yml', 'utf8');
const SHA = 'a'.repeat(40);
const RUN = 'https://github.example/owner/repo/actions/runs/42';
const MARKER = '<!-- picl-idp review: CI -->\n';
const START = `${MARKER}[Review](${RUN}) of ${SHA}:\n\n`;
const AT_ONCE = { 'retry-after': '0' };

let github: Awaited<ReturnType<typeof startGitHubApi>>;
beforeEach(async () => {
  github = await startGitHubApi(SHA);
});
afterEach(() => github.stop());

const bodies = () => github.comments.map(({ body }) => body);

/** @param review the artifact's text, or undefined if there is no artifact. */
function post(review: string | undefined, variables = {}): Promise<{ status: number; stdout: string }> {
  const folder = tempDir();
  // The runner saves a script for a custom shell without an extension.
  writeFileSync(join(folder, 'script'), scriptOf(WORKFLOW, 'Post the comment'));
  if (review !== undefined) writeFileSync(join(folder, 'review.md'), review);
  const env = {
    GITHUB_API_URL: github.url,
    GITHUB_SERVER_URL: 'https://github.example',
    GITHUB_REPOSITORY: 'owner/repo',
    GITHUB_RUN_ID: '42',
    GITHUB_WORKFLOW: 'CI',
    REVIEW_FILE: join(folder, 'review.md'),
    PULL_REQUEST: '7',
    HEAD_SHA: SHA,
    TOKEN,
    ...variables,
  };
  return new Promise((resolve) =>
    execFile(process.execPath, [join(folder, 'script')], { env }, (error, stdout) =>
      resolve({ status: error === null ? 0 : Number(error.code), stdout }),
    ),
  );
}

test('the first push adds a comment, and the next one updates it', async () => {
  expect(await post('first\n')).toEqual({ status: 0, stdout: '' });
  expect(bodies()).toEqual([`${START}first\n`]);
  await post('second\n');
  expect(bodies()).toEqual([`${START}second\n`]);
});

test("it finds its comment on the third page, and edits no user's, other bot's or other project's", async () => {
  for (const user of [{ login: 'github-actions' }, { login: 'other[bot]' }, null]) github.add(user, `${MARKER}copy`);
  github.add(BOT, `Another workflow quotes ${MARKER}`);
  await post('another project', { GITHUB_WORKFLOW: 'picl-idp-idp' });
  while (github.comments.length < 200) github.add({ login: 'reviewer' }, 'a remark');
  const others = bodies();
  await post('first');
  await post('second');
  expect(bodies()).toEqual([...others, `${START}second`]);
});

test('the run of an earlier push leaves the comment of a later one', async () => {
  await post('later');
  expect(await post('earlier', { HEAD_SHA: 'b'.repeat(40) })).toEqual({
    status: 0,
    stdout: expect.stringContaining('a newer commit was pushed'),
  });
  expect(bodies()).toEqual([`${START}later`]);
});

test.each(['missing', 'empty', 'a link'])('if the review is %s, the comment says that there is none', async (kind) => {
  await post('of an earlier push');
  const REVIEW_FILE = join(tempDir(), 'review.md');
  if (kind === 'empty') writeFileSync(REVIEW_FILE, '');
  if (kind === 'a link') symlinkSync(join(process.cwd(), 'package.json'), REVIEW_FILE);
  await post(undefined, { REVIEW_FILE });
  expect(bodies()).toEqual([`${MARKER}**There is no review of ${SHA}.** [The run](${RUN}) shows why.`]);
});

test.each(['a line', 'é🦊', '@'])(
  'a long review of "%s" is cut after a line, and links to the summary',
  async (line) => {
    expect((await post(`# The guard failed\n\`\`\`sh\n${`${line}\n`.repeat(500_000)}`)).status).toBe(0);
    const [body = ''] = bodies();
    expect(body.split('\n').slice(1, 4)).toEqual([
      `**This review of ${SHA} is cut short.** [The summary](${RUN}) has the rest.`,
      '',
      '# The guard failed',
    ]);
    expect(body.length).toBeGreaterThan(65_500);
    expect(body.replaceAll('\u200b', '').endsWith(`\n${line}\n`)).toBe(true);
  },
);

test('a review that just fits is not cut', async () => {
  const review = 'x'.repeat(65_536 - START.length);
  await post(review);
  expect(bodies()).toEqual([START + review]);
});

test("the artifact's text mentions nobody, has no HTML or disguised link, and stays out of the log", async () => {
  const lines = [
    '@^team/all &^#^64;user &^commat;user #^12 GH-^12 (gh-^3) high-4',
    '<^img src=x> <^!-- hidden',
    '![a]^(b) [c]^: d',
    '::error::x',
  ];
  expect(await post(lines.join('\n').replaceAll('^', ''))).toEqual({ status: 0, stdout: '' });
  expect(bodies()).toEqual([START + lines.join('\n').replaceAll('^', '\u200b')]);
});

test("the review's own markup and commands are unchanged", async () => {
  const review =
    '## A\n<details><summary>3 more</summary>\n\n```sh\na && b < c # d\n```\n\n</details>\n| **e** -> f |\n';
  await post(review);
  expect(bodies()).toEqual([START + review]);
});

test('without the permission, as from a fork, the job passes with a notice', async () => {
  github.faults.push({ method: 'POST', status: 403, body: { message: 'Resource not accessible by integration' } });
  expect(await post('text')).toEqual({
    status: 0,
    stdout: expect.stringMatching(/^::notice::.*summary has the review/),
  });
  expect(github.requests).toEqual(['GET', 'GET', 'POST']);
});

test.each<[string, Fault]>([
  ['a failed listing', { method: 'GET', status: 500, body: '', headers: AT_ONCE }],
  ['a rate limit', { method: 'POST', status: 403, body: { message: 'secondary rate limit' }, headers: AT_ONCE }],
  ['an error after the comment was created', { method: 'POST', status: 502, body: '', isApplied: true }],
  ['a lost response', { method: 'POST', status: 0, body: '', isApplied: true }],
])('after %s, there is exactly one comment', async (_name, fault) => {
  github.faults.push(fault);
  expect(await post('text')).toEqual({ status: 0, stdout: '' });
  expect([github.faults, bodies()]).toEqual([[], [`${START}text`]]);
});

test('the third error fails the job, and is named', async () => {
  github.faults.push(...Array(3).fill({ method: 'GET', status: 503, body: 'Unavailable', headers: AT_ONCE }));
  expect(await post('text')).toEqual({ status: 1, stdout: expect.stringMatching(/^::error::.*503 "Unavailable"/) });
  expect(github.requests).toEqual(['GET', 'GET', 'GET']);
});

test('the job only downloads the artifact and runs the script, which contains no expression', () => {
  expect(WORKFLOW.match(/^ {6}- .*/gm)).toEqual([
    expect.stringContaining('uses: actions/download-artifact@'),
    expect.stringContaining('name: Post the comment'),
  ]);
  expect(scriptOf(WORKFLOW, 'Post the comment')).not.toContain('${{');
});
