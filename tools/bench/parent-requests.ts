/** The IPC request loop of a benchmark worker process. */

/** Replies to each message from the parent with the result of `run`. On an error, prints it and exits. */
export function handleParentRequests<Request>(run: (request: Request) => Promise<object>): void {
  process.on('message', (request: Request) => {
    run(request).then(
      (report) => process.send?.(report),
      (error: unknown) => {
        console.error(error);
        process.exit(1);
      },
    );
  });
  // Exit with the parent, because an open connection would keep this process alive.
  process.on('disconnect', () => process.exit(0));
}
