# Posts review.md from the artifact `review` as one comment on the pull request. See docs/aws/review.md of picl-idp.
# The caller grants `pull-requests: write`, and its concurrency group keeps two runs from posting at once.
# The pull request's code wrote the artifact, so this job checks out nothing, installs nothing, and only reads it as text.
name: Review comment

on:
  workflow_call:

jobs:
  post:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/download-artifact@v8
        # Without a review, the comment must say so, instead of showing that of an earlier push.
        continue-on-error: true
        with:
          name: review
          path: ${{ runner.temp }}/review
      - name: Post the comment
        env:
          REVIEW_FILE: ${{ runner.temp }}/review/review.md
          PULL_REQUEST: ${{ github.event.pull_request.number }}
          HEAD_SHA: ${{ github.event.pull_request.head.sha }}
          TOKEN: ${{ github.token }}
        shell: node {0}
        run: |
          const fs = require('node:fs');
          const { setTimeout: wait } = require('node:timers/promises');
          const { env } = process;
          const COMMENT_LENGTH_MAX = 65_536;
          const PAGES_MAX = 100;
          const ATTEMPTS_MAX = 3;
          const REQUEST_TIMEOUT_MS = 30_000;
          const RETRY_SECONDS_MAX = 60;
          // A repository may have several projects, each with a workflow and a comment of its own.
          const MARKER = `<!-- picl-idp review: ${encodeURIComponent(env.GITHUB_WORKFLOW)} -->\n`;
          const COMMENTS = `issues/${env.PULL_REQUEST}/comments`;

          /** Reads more than fits into a comment, but never a whole large file, and follows no link. */
          function readReview() {
            if (!fs.lstatSync(env.REVIEW_FILE, { throwIfNoEntry: false })?.isFile()) return '';
            const buffer = Buffer.alloc(4 * COMMENT_LENGTH_MAX);
            return buffer.toString('utf8', 0, fs.readSync(fs.openSync(env.REVIEW_FILE), buffer));
          }

          /** A zero-width space breaks each mention, entity, issue number, HTML tag, image and labeled link. Bare URLs still link. */
          function disarm(line) {
            if (/^(<details><summary>\d+ more<\/summary>|<\/details>)$/.test(line)) return line;
            return line.replace(/@|&(?=#|\w+;)|#(?=\d)|(?<![a-z\d])GH-(?=\d)|<(?=[a-z/!?])|\](?=[(:])/gi, '$&\u200b');
          }

          /** Our own lines come first, where an unclosed code block cannot swallow them. */
          function commentBody() {
            const run = `${env.GITHUB_SERVER_URL}/${env.GITHUB_REPOSITORY}/actions/runs/${env.GITHUB_RUN_ID}`;
            const review = readReview().split('\n').map(disarm).join('\n');
            if (review.trim() === '') return `${MARKER}**There is no review of ${env.HEAD_SHA}.** [The run](${run}) shows why.`;
            const whole = `${MARKER}[Review](${run}) of ${env.HEAD_SHA}:\n\n${review}`;
            if (whole.length <= COMMENT_LENGTH_MAX) return whole;
            const start = `${MARKER}**This review of ${env.HEAD_SHA} is cut short.** [The summary](${run}) has the rest.\n\n`;
            const cut = review.slice(0, COMMENT_LENGTH_MAX - start.length);
            // Half of a command must not look like a whole one.
            return start + cut.slice(0, cut.lastIndexOf('\n') + 1);
          }

          async function request(method, path, body) {
            const response = await fetch(`${env.GITHUB_API_URL}/repos/${env.GITHUB_REPOSITORY}/${path}`, {
              method,
              headers: {
                accept: 'application/vnd.github+json',
                authorization: `Bearer ${env.TOKEN}`,
                'content-type': 'application/json',
              },
              body: JSON.stringify(body),
              signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
            });
            if (response.ok) return { data: await response.json(), link: response.headers.get('link') ?? '' };
            const text = (await response.text()).replace(/\s+/g, ' ').slice(0, 300);
            // A rate limit can have the same status as a missing permission.
            const isRateLimit = response.status === 429 || /rate limit/i.test(text);
            throw Object.assign(new Error(`${method} ${path}: ${response.status} ${text}`), {
              isForbidden: response.status === 403 && !isRateLimit,
              retrySeconds: response.headers.get('retry-after') ?? (isRateLimit ? RETRY_SECONDS_MAX : undefined),
            });
          }

          async function findOwnComment() {
            const isOwn = ({ user, body }) => user?.login === 'github-actions[bot]' && body?.startsWith(MARKER);
            for (let page = 1; page <= PAGES_MAX; page += 1) {
              const { data, link } = await request('GET', `${COMMENTS}?per_page=100&page=${page}`);
              const own = data.find(isOwn);
              if (own !== undefined || !link.includes('rel="next"')) return own;
            }
            throw new Error(`the pull request has more than ${PAGES_MAX} pages of comments`);
          }

          async function post(body) {
            const own = await findOwnComment();
            const { data: pullRequest } = await request('GET', `pulls/${env.PULL_REQUEST}`);
            if (pullRequest.head.sha !== env.HEAD_SHA) console.log('::notice::Nothing was posted, because a newer commit was pushed.');
            else if (own === undefined) await request('POST', COMMENTS, { body });
            else await request('PATCH', `issues/comments/${own.id}`, { body });
          }

          async function main() {
            const body = commentBody();
            // A failed request may have created the comment, so each attempt looks for it again.
            for (let attempt = 1; ; attempt += 1) {
              try {
                return await post(body);
              } catch (error) {
                if (error.isForbidden)
                  return console.log(`::notice::This run may not comment, as from a fork. Its summary has the review. ${error.message}`);
                if (attempt === ATTEMPTS_MAX) throw error;
                await wait(1000 * Math.min(Number(error.retrySeconds ?? attempt), RETRY_SECONDS_MAX));
              }
            }
          }

          main().catch((error) => {
            console.log(`::error::The comment was not posted. The run's summary has the review. ${error.message} ${error.cause?.code ?? ''}`);
            process.exitCode = 1;
          });
