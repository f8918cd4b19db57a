/** Downloads Cassandra, OpenSearch and MySQL before CI runs its tests, so that no test's timeout includes a download. */

import { fetchCassandra } from '../cli/cassandra/jars.ts';
import { findMysqld } from '../cli/mysql/mysqld.ts';
import { fetchOpenSearch } from './opensearch/server.ts';

// One after the other: Maven's local repository is not safe for concurrent use.
const jars = fetchCassandra().then(() => fetchOpenSearch());
await Promise.all([jars, findMysqld()]);
