// The simulated PostgreSQL passes the same sequences in test/sim/postgres-contract.test.ts.
import { realPostgresContract } from '../../contract/postgres/real-harness.ts';
import { binDirOf, describeVersions } from '../../support/postgres-versions.ts';

describeVersions([15, 18], 'the contract on PostgreSQL %i', (version) =>
  realPostgresContract('all', binDirOf(version)),
);
