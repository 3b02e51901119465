// With the default delays and thresholds, load pages nobody.
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import type { BusyLoad } from '../../../lab/busy/busy-load.ts';
import { starveCpu } from '../../../lab/faults/cpu-load.ts';
import { Doctor } from '../../support/doctor.ts';
import type { TestCluster } from '../../support/kornak-cluster.ts';
import { startHttpReceiver } from '../../support/receivers.ts';
import { LACKS_PROGRAMS, readyPrimary, shareBusyCluster, WITHIN_MS } from './busy-cluster.ts';

const SATURATION_MS = 1_000 * Number(process.env['KORNAK_TEST_SATURATION_SECONDS'] ?? 60);
const BURNERS_PER_CORE = 2;

const http = await startHttpReceiver();
afterAll(() => http.close());

let cluster: TestCluster;
let load: BusyLoad;

describe.skipIf(LACKS_PROGRAMS)('a busy cluster with backups and proxies', () => {
  shareBusyCluster(http, (started, itsLoad) => {
    cluster = started;
    load = itsLoad;
  });

  test(
    'pages nobody while all cores are saturated, and doctor advises no restart',
    { timeout: SATURATION_MS + 2 * WITHIN_MS },
    async () => {
      const primary = await readyPrimary(cluster, load);
      http.requests.length = 0;
      onTestFinished(starveCpu(BURNERS_PER_CORE));
      const doctor = new Doctor(primary.file);
      const endMs = performance.now() + SATURATION_MS;
      for (let round = 0; performance.now() < endMs; round += 1) {
        // The short timeout stands for a host that is slower still.
        const { findings } = await doctor.report('--timeout', round % 2 === 0 ? '10s' : '1s');
        // The lab trusts its subscriber.
        expect(findings.filter(({ id, severity }) => severity === 'critical' && id !== 'hba-trust')).toEqual([]);
        expect(findings.filter(({ fix, commands }) => /restart|systemctl/i.test([fix, ...commands].join(' ')))).toEqual(
          [],
        );
        expect(http.notifications()).toEqual([]);
      }
    },
  );
});
