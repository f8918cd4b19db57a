/** The MySQL procedures in docs/operations/region-failures.md, which the scenarios `switchover` and `promote` follow. */

export const MYSQL_PROCEDURES = `The steps below are for self-managed servers. On Aurora, follow the [runbook](../runbook.md#move-the-mysql-writer).

### Switch over

\`\`\`sh
npx picl-idp region switchover us-west-2 --servers servers.json
\`\`\`

A switchover needs both servers, and loses nothing. Use it for maintenance, or when the writer's region has lost its dbwriters. The command waits for the
replica, makes the writer read-only, reverses replication and raises the [epoch](../design/data-model.md#mysql-replication). Writes get 503 for a few seconds. If the
replica does not catch up within 20 s, the old writer keeps its role.

### Promote a replica

1. Send clients away from the lost region, and stop its services if you can reach them. A region that is only cut off keeps accepting writes.
2. Run \`npx picl-idp region promote us-west-2 --servers servers.json\`. It shows the time of the last replicated write, and asks you to type the region's
   name (\`--yes\` skips that). It applies the relay log, raises the Sync uid counter, the message indexes and the epoch, and only then opens writes.
3. When the old server is reachable again, run the same command to make it read-only.
4. Let the old server rejoin. It has transactions that the new writer lacks, so dump it first. Then load a copy of the new writer (\`CLONE INSTANCE\` or a backup).
   Finally, run \`SET PERSIST super_read_only = ON\`, \`CHANGE REPLICATION SOURCE TO ... SOURCE_AUTO_POSITION = 1\` and \`START REPLICA\` on it.
5. Send clients back once the region's \`/__heartbeat__\` passes. Its services need no restart.

A promotion loses the writes that had not replicated, and everything that the old region accepted afterwards. That includes sign-ups, password changes,
sign-outs and deletions, so revoked credentials can work again. Second factors, used codes, recovery keys and operator locks can go back too.
Writes that the promoted region acknowledged are never lost. The \`promote\` row of
\`npm run prove\` counts both kinds of loss.

A webhead or token server that has seen the new epoch never writes to the old writer, and does not read from it. Until step 3, the old region's dbwriters still
accept operator commands, retry emails and publish events.

No Sync uid is given twice, because a promotion skips ten million. The old writer uses one per assignment, and at most one more per second, so stop it within
three months. About 200 promotions fit below 2^31, the limit of some storage nodes. Near that limit, a promotion skips half of the remaining uids.

### The servers file

Both commands accept \`--json\`. If one is interrupted, writes may stay closed until you run it again. Run only one at a time. The file must have mode 600:

\`\`\`json
{
  "regions": {
    "us-east-1": { "url": "mysql://db.east.example/picl", "username": "admin", "password": "..." },
    "us-west-2": { "url": "mysql://db.west.example/picl", "username": "admin", "password": "..." }
  },
  "replication": { "username": "replicator", "password": "...", "caFile": "/etc/mysql/ca.pem" }
}
\`\`\`

| field | meaning |
| --- | --- |
| region names | must equal \`DBWRITER_REGION\` in each region |
| \`username\`, \`password\` | an administrator, who may control replication, set global variables and write to the database |
| \`authorityPem\`, \`serverName\` | optional, as in a [connection file](../reference/mysql.md#use-an-existing-server) |
| \`replicationUrl\` | optional: how the other server reaches this one, if that differs from \`url\` |
| \`replication\` | a user with \`REPLICATION SLAVE\` on both servers, and the path of the CA certificate on both |

Both servers need \`gtid_mode = ON\`, and the defaults of \`log_bin\`, \`log_replica_updates\` and \`replica_preserve_commit_order\`. The replica needs
\`super_read_only = ON\`.
`;
