// Runs each command line with the kornakctl of the previous release and with this one, on one cluster.
import { expect, test } from 'vitest';
import { isRecord } from '../../../src/core/basics/json-record.ts';
import { kornakAt } from '../../../src/local/cluster/product.ts';
import { run } from '../../../src/local/process/run.ts';
import { LONG_LEASE, ownCluster, startPair } from '../../support/cluster-fixtures.ts';
import { WITH_API_LOGIN } from '../../support/doctor.ts';
import { BUILD_TIMEOUT_MS, buildRelease, historyHasRelease, PREVIOUS_RELEASE } from './released-checkout.ts';

const LINES = [
  'list --extended --format json',
  'history --format json',
  'reload demo --force --json',
  'switchover --dry-run --json',
  'switchover --candidate nobody --force --json',
  'demote-cluster --json',
  'routing status --json',
  'backup status --json',
  'backup create',
  'restart demo --pg-version 9.6.0 --force',
  '--strict-exit query --command nonsense',
  'restore --to-time never --force',
  'upgrade --undo --force',
  'operations follow nothing',
  'setup plan /nonexistent/cluster.yml',
  'list --no-such-option',
  'check --no-such-option',
  'flush demo nothing',
  // The fields of these depend on the load, so only the exit codes are compared.
  'stats load',
  'stats growth',
  'stats advice',
  'stats queries --since 10m',
  'release-reserve --dry-run',
];

function fieldsOf(value: unknown, path = ''): readonly string[] {
  if (Array.isArray(value)) return [`${path}[]`, ...value.flatMap((item) => fieldsOf(item, `${path}[]`))];
  if (!isRecord(value)) return [path];
  return [path, ...Object.entries(value).flatMap(([name, item]) => fieldsOf(item, `${path}.${name}`))];
}

test.skipIf(!historyHasRelease(PREVIOUS_RELEASE))(
  'kornakctl keeps the exit codes and JSON fields of the previous release',
  { timeout: BUILD_TIMEOUT_MS + 300_000 },
  async () => {
    const release = kornakAt(await buildRelease(PREVIOUS_RELEASE));
    const cluster = await ownCluster({ members: ['a', 'b'], dcs: { kornak: LONG_LEASE } });
    // The release's kornakctl does not know the derived login.
    for (const member of cluster.members) await member.edit(WITH_API_LOGIN);
    const { leader } = await startPair(cluster);
    const codes = [];
    for (const line of LINES) {
      const before = await run(release.ctl(leader.file, ...line.split(' ')));
      const now = await leader.ctl(...line.split(' '));
      codes.push(before.code);
      expect.soft(now.code, `${line}: ${before.stderr}${now.stderr}`).toBe(before.code);
      if (!line.endsWith('json')) continue;
      expect(before.stdout, `${line}: ${before.stderr}`).not.toBe('');
      const fields = new Set(fieldsOf(JSON.parse(now.stdout)));
      const missing = fieldsOf(JSON.parse(before.stdout)).filter((field) => !fields.has(field));
      expect.soft(missing, line).toEqual([]);
    }
    expect(codes).toEqual(expect.arrayContaining([0, 1, 2]));
  },
);
