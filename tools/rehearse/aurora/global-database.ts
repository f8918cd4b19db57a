/**
 * Emulates an Aurora global database with one MySQL server per region, on loopback. GTID replication over a simulated
 * link stands in for Aurora's storage replication, which does not pass through the VPCs either.
 */

import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { sql } from 'kysely';
import { LOCAL_DATABASE } from '../../../app/box/mysql/local-server.ts';
import type { CertifiedKey } from '../../../app/platform/certificates/certificates.ts';
import { connectAsOperator } from '../../../app/storage/mysql/connect.ts';
import type { SqlConnection } from '../../../app/storage/sql/dialect/dialect.ts';
import { executedGtids, makeWriter, replicateFrom } from '../../../cli/mysql/region/self-managed.ts';
import { createLink } from '../../mysql/link.ts';
import { createCredentials, type MysqlServer, startMysqlServer } from '../../mysql/server.ts';
import { createSerialQueue } from '../network/change-queue.ts';

const REPLICATION_VARIABLES = {
  log_bin: 'binlog',
  relay_log: 'relay',
  gtid_mode: 'ON',
  enforce_gtid_consistency: 'ON',
};
const TIMEOUT_MS = 600_000;
/** As on RDS, the master user gets its privileges through a role, and has neither SUPER nor control of replication. */
const MASTER_PRIVILEGES =
  'select, insert, update, delete, create, drop, alter, index, references, lock tables, create user, process';

export interface ClusterSpec {
  readonly region: string;
  readonly arn: string;
  readonly hostNames: readonly [string, ...string[]];
  /** From the cluster's parameter group. */
  readonly variables: Readonly<Record<string, string>>;
  /** Undefined for a cluster that joins as a replica. */
  readonly master: { readonly username: string; readonly password: string } | undefined;
}

export interface Member extends Pick<ClusterSpec, 'region' | 'arn'> {
  readonly server: MysqlServer;
  readonly admin: SqlConnection;
  /** The server's URL across the link. */
  readonly remoteUrl: string;
}

export class GlobalDatabase {
  readonly members: Member[] = [];
  writer: Member | undefined;
  moving: { readonly to: Member; readonly mayLoseData: boolean; readonly isCancelling?: boolean } | undefined;
  /** A former writer that has not been rebuilt since a failover. It keeps accepting writes while it is cut off. */
  diverged: Member | undefined;
  /** A replica that was removed from the global database, and is now a writer of its own. */
  detached: Member | undefined;
  /** The master user with which the writer was created. */
  master: ClusterSpec['master'];
  isCut = false;
  readonly #link = createLink(0);
  readonly #enqueue = createSerialQueue();
  readonly #folder: string;
  readonly #credentials: ReturnType<typeof createCredentials>;
  #lastServerId = 0;

  constructor({ ca, folder }: { ca: CertifiedKey; folder: string }) {
    const { logins } = createCredentials(ca);
    this.#folder = folder;
    this.#credentials = { ca, logins: { ...logins, operator: { ...logins.operator, username: 'rdsadmin' } } };
  }

  async add({ region, arn, hostNames, variables, master }: ClusterSpec): Promise<Member> {
    const server = await startMysqlServer({
      parent: this.#folder,
      credentials: this.#credentials,
      domainNames: hostNames,
      variables: { ...variables, ...REPLICATION_VARIABLES },
      migrate: false,
    });
    const admin = connectAsOperator(new URL('/mysql', server.url).href, server.logins.operator, TIMEOUT_MS);
    const remoteUrl = server.url.replace(`:${server.port}`, `:${await this.#link.forward(server.port)}`);
    const member = { region, arn, server, admin, remoteUrl };
    this.members.push(member);
    await this.#assignServerId(member);
    if (master === undefined) await this.#follow(member);
    else {
      this.writer = member;
      this.master = master;
      for (const statement of [
        sql.raw(`drop database ${LOCAL_DATABASE}`),
        sql`create role rds_superuser_role`,
        sql.raw(`grant ${MASTER_PRIVILEGES} on *.* to rds_superuser_role with grant option`),
        sql`create user ${master.username} identified by ${master.password} default role rds_superuser_role`,
      ])
        await statement.execute(admin.database);
    }
    return member;
  }

  /** Resolves once a former writer has rejoined, if the link allows that. */
  setLink({ isCut, delayMs }: { isCut: boolean; delayMs: number }): Promise<void> {
    this.isCut = isCut;
    this.#link.delayMs = delayMs;
    this.#link[isCut ? 'cut' : 'heal']();
    return this.#enqueue(() => this.#rebuildDiverged());
  }

  moveWriter(from: Member, to: Member, mayLoseData: boolean): Promise<void> {
    this.moving = { to, mayLoseData };
    return this.#enqueue(async () => {
      try {
        if (!this.isCut) await sql`set global super_read_only = on`.execute(from.admin.database);
        if (!mayLoseData)
          await sql`select wait_for_executed_gtid_set(${await executedGtids(from.admin)})`.execute(to.admin.database);
        await makeWriter(to.admin);
        this.writer = to;
        if (mayLoseData) this.diverged = from;
        else await this.#follow(from);
      } finally {
        this.moving = undefined;
      }
      await this.#rebuildDiverged();
    });
  }

  detach(member: Member): Promise<void> {
    this.detached = member;
    return this.#enqueue(() => makeWriter(member.admin));
  }

  async remove(member: Member): Promise<void> {
    this.members.splice(this.members.indexOf(member), 1);
    if (this.writer === member) this.writer = undefined;
    if (this.detached === member) this.detached = undefined;
    await member.admin.close().finally(member.server.stop);
  }

  async close(): Promise<void> {
    this.#link.close();
    for (const { admin, server } of this.members) await admin.close().finally(server.stop);
  }

  /** Like RDS, gives the former writer a new copy of the data. */
  async #rebuildDiverged(): Promise<void> {
    const member = this.diverged;
    if (member === undefined || this.isCut) return;
    await member.server.kill();
    await rm(join(member.server.folder, 'data'), { recursive: true });
    await member.server.start();
    await this.#assignServerId(member);
    await this.#follow(member);
    this.diverged = undefined;
  }

  /** A replica skips the events that carry its own id, so an erased server needs a new one. */
  async #assignServerId({ admin }: Member): Promise<void> {
    this.#lastServerId += 1;
    await sql`set global server_id = ${this.#lastServerId}`.execute(admin.database);
  }

  async #follow({ admin, server, region }: Member): Promise<void> {
    if (this.writer === undefined)
      throw new Error(`the cluster in ${region} has no master user and no writer to follow`);
    const caFile = join(server.folder, 'replication-ca.pem');
    await writeFile(caFile, server.ca.certificatePem);
    await replicateFrom(admin, { ...server.logins.operator, url: this.writer.remoteUrl, caFile });
  }
}
