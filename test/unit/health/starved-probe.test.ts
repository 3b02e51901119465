import { expect, test } from 'vitest';
import { commitFailure, loginFailure } from '../../../src/features/probe/diagnose.ts';
import type { Endpoint } from '../../../src/features/probe/endpoints.ts';
import { blockingEndpoints } from '../../../src/features/probe/status.ts';
import { TLS_FILES_LATE } from '../../../src/postgres/access/base/sql-failure.ts';

test.each([
  [{ code: undefined, detail: TLS_FILES_LATE }, 0],
  [{ code: 'CERT_HAS_EXPIRED', detail: 'certificate has expired' }, 1],
])('after %j, %i endpoints count as blocking writes', (error, count) => {
  const place = { kind: 'write', host: 'proxy1', address: '10.0.0.1:5000' } as const;
  const failure = loginFailure(place as Endpoint, error, []);
  expect(blockingEndpoints([{ ...place, state: 'failing', failure }])).toHaveLength(count);
  expect(commitFailure(error).hop === 'probe').toBe(count === 0);
});
