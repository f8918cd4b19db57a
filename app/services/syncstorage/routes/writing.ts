/**
 * Sync storage routes that write and delete records. The generators yield between database steps, so that other users'
 * requests can run.
 */

import type { FastifyReply, FastifyRequest } from 'fastify';
import { badRequest, NoSuchRecord, unavailable } from '../errors.ts';
import { INTERNAL_LIMITS, LIMITS } from '../limits.ts';
import { consumeBodyText } from '../requests/body.ts';
import { checkConditions } from '../requests/conditions.ts';
import { readContentType, readOneRecord, readUpload, type Upload } from '../requests/records.ts';
import { readIds } from '../requests/selection.ts';
import { jsonObject, sendJson, sendWriteResult } from '../responses.ts';
import type { UserCollection } from '../store/batches.ts';
import type { Steps } from '../store/steps.ts';
import { formatSyncTime } from '../times.ts';
import { ensureQuota } from './quota.ts';
import {
  collectionParam,
  parseQuery,
  type RouteOptions,
  recordIdParam,
  type UserRequest,
  type UserRoutes,
} from './routes.ts';

/** The optional headers that declare an upload's size, with their limits. */
const SIZE_HEADER_LIMITS = {
  'x-weave-records': LIMITS.max_post_records,
  'x-weave-bytes': LIMITS.max_post_bytes,
  'x-weave-total-records': LIMITS.max_total_records,
  'x-weave-total-bytes': LIMITS.max_total_bytes,
} as const;

export function writingRoutes(options: RouteOptions): UserRoutes {
  const { reader, writer, batches, report } = options;
  const targetOf = (request: FastifyRequest, uid: number) => ({ uid, collection: collectionParam(request) });
  const sendDeletionResult = (reply: FastifyReply, time: number) =>
    sendWriteResult(reply, time, jsonObject([['modified', formatSyncTime(time)]]));
  const deleteAll = (request: FastifyRequest, reply: FastifyReply, { uid }: UserRequest) => {
    checkConditions(request, reader.userModified(uid));
    return sendWriteResult(reply, writer.deleteCollections(uid), '{}');
  };
  return {
    *'PUT /storage/:collection/:id'(request, reply, { uid }) {
      const target = targetOf(request, uid);
      const id = recordIdParam(request);
      readContentType(request.headers['content-type'], { isList: false });
      const change = readOneRecord(consumeBodyText(request.body), { id, collection: target.collection });
      checkConditions(request, reader.record(target, id)?.modified ?? 0);
      yield* ensureQuota(options, { target, changes: [change], isLast: true });
      const time = writer.write(target, [change]);
      return sendWriteResult(reply, time, formatSyncTime(time));
    },
    *'POST /storage/:collection'(request, reply, { uid }) {
      const target = targetOf(request, uid);
      checkSizeHeaders(request);
      const type = readContentType(request.headers['content-type'], { isList: true });
      const batchParams = parseBatchParams(parseQuery(request));
      const upload = readUpload(consumeBodyText(request.body), { type, collection: target.collection });
      // Yield to other users, because parsing the largest upload takes as long as storing it.
      yield;
      checkConditions(request, reader.collectionModified(target));
      const [firstFailure] = upload.failed.values();
      if (firstFailure !== undefined)
        report({
          request,
          statusCode: 200,
          reason: `${upload.failed.size} records failed, the first with: ${firstFailure}`,
        });
      return yield* handleUpload(reply, { target, upload, ...batchParams });
    },
    'DELETE /storage/:collection/:id': (request, reply, { uid }) => {
      const [target, id] = [targetOf(request, uid), recordIdParam(request)];
      const record = reader.record(target, id);
      checkConditions(request, record?.modified ?? 0);
      if (record === undefined) throw new NoSuchRecord();
      return sendDeletionResult(reply, writer.deleteRecords(target, [id]));
    },
    *'DELETE /storage/:collection'(request, reply, { uid }) {
      const target = targetOf(request, uid);
      const ids = readIds(parseQuery(request));
      checkConditions(request, reader.collectionModified(target));
      const time =
        ids === undefined ? writer.deleteCollections(uid, target.collection) : writer.deleteRecords(target, ids);
      yield* writer.finish(uid);
      return sendDeletionResult(reply, time);
    },
    'DELETE /storage': deleteAll,
    // The empty path is the user's endpoint itself.
    'DELETE ': deleteAll,
  };

  function* handleUpload(
    reply: FastifyReply,
    { target, upload, batch: id, isLast }: UploadRequest,
  ): Steps<FastifyReply> {
    const { accepted: changes, failed } = upload;
    const fields: [string, string][] = [
      ['success', JSON.stringify(changes.map((change) => change.id))],
      ['failed', jsonObject([...failed].map(([recordId, reason]) => [recordId, JSON.stringify(reason)]))],
    ];
    const batch = id === undefined ? undefined : findBatch(id, target);
    checkBatchSize((batch?.size.records ?? 0) + changes.length, (batch?.size.bytes ?? 0) + upload.bytes);
    if (id === undefined && !isLast && batches.count(target.uid) >= INTERNAL_LIMITS.userBatches)
      throw unavailable(
        `the user has ${INTERNAL_LIMITS.userBatches} uncommitted batches; each expires after two hours`,
      );
    yield* ensureQuota(options, { target, changes, batch, isLast });
    if (!isLast) {
      const batchId = id ?? batches.start(target);
      yield* batches.add(batchId, changes);
      const body = jsonObject([['batch', JSON.stringify(batchId)], ...fields]);
      return sendJson(reply.code(202), reader.collectionModified(target), body);
    }
    if (id !== undefined) {
      yield* batches.add(id, changes);
      yield;
    }
    const time = id === undefined ? writer.write(target, changes) : writer.commit(target, id);
    yield* writer.finish(target.uid);
    return sendWriteResult(reply, time, jsonObject([['modified', formatSyncTime(time)], ...fields]));
  }

  function findBatch(id: string, target: UserCollection) {
    const size = batches.sizeOf(id, target);
    if (size === undefined) throw badRequest('the batch is unknown, committed or too old');
    return { id, size };
  }
}

interface UploadRequest {
  readonly target: UserCollection;
  readonly upload: Upload;
  /** The batch id. Undefined if the upload starts a batch or is not batched. */
  readonly batch: string | undefined;
  /** Whether this request commits the uploaded records. */
  readonly isLast: boolean;
}

function parseBatchParams(query: URLSearchParams): Pick<UploadRequest, 'batch' | 'isLast'> {
  const [batch, commit] = [query.get('batch'), query.get('commit')];
  if (commit !== null && commit.toLowerCase() !== 'true') throw badRequest(`commit: got "${commit}", allowed: true`);
  if (batch === null && commit !== null) throw badRequest('commit: requires batch');
  const isNew = batch === null || batch === '' || batch.toLowerCase() === 'true';
  return { batch: isNew ? undefined : batch, isLast: batch === null || commit !== null };
}

function checkSizeHeaders({ headers }: FastifyRequest): void {
  for (const [name, max] of Object.entries(SIZE_HEADER_LIMITS)) {
    const text = headers[name];
    if (text === undefined) continue;
    if (!/^\d{1,15}$/.test(String(text))) throw badRequest(`${name}: got "${text}", allowed: a non-negative integer`);
    if (Number(text) > max) throw badRequest(`${name}: got ${text}, allowed: up to ${max}`, 'tooLarge');
  }
}

function checkBatchSize(records: number, bytes: number): void {
  if (records > LIMITS.max_total_records || bytes > LIMITS.max_total_bytes)
    throw badRequest(`the batch has ${records} records and ${bytes} bytes, which exceeds the limit`, 'tooLarge');
}
