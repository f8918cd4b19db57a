/**
 * Import this before esbuild to disable its worker thread, which sometimes exited without responding and hung
 * synchronous calls.
 */

process.env['ESBUILD_WORKER_THREADS'] = '0';
