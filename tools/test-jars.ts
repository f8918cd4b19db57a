/** Downloads Cassandra and OpenSearch before CI runs its tests, so that no test's timeout includes a download. */

import { fetchCassandra } from '../cli/cassandra/jars.ts';
import { fetchOpenSearch } from './opensearch/server.ts';

// One after the other: Maven's local repository is not safe for concurrent use.
await fetchCassandra();
await fetchOpenSearch();
