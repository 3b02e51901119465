// What an installed cluster stores in etcd, in its second repository and on its hosts.
import { expect } from 'vitest';
import { LAB_PACKAGE } from '../../../lab/machines/machines.ts';
import type { OperationRecord } from '../../../src/core/operations/record.ts';
import { PROBE_STATUS } from '../../../src/features/probe/status.ts';
import { BACKUP_STATUS } from '../../../src/features/repository/status.ts';
import { until } from '../../../src/local/wait.ts';
import { addressOf, type SetupLab } from '../../support/setup-lab.ts';

/** The part of the cluster file that `createRecords` needs. */
export const SECTIONS = `firewall: true
proxy: {virtual_ip: 10.0.0.100}
backup:
  repository: {path: /mnt/backups/first}
  second: {repository: {path: /mnt/backups/second}, encrypt: false, schedule: {full: 'off', diff: 'off'}}`;
const CHECK_ARCHIVE =
  'cd /; runuser -u postgres -- sh /var/lib/postgresql/*/shop.kornak/features/backup/pgbackrest check';
const WITHIN_MS = 120_000;
const CURL = 'curl -sSf --cacert /etc/kornak/tls/ca.crt -u "kornak:$(cat /etc/kornak/secrets/restapi.password)"';

/** Has the hosts' version create the records. Returns a function that checks them after an update. */
export async function createRecords(lab: SetupLab): Promise<() => Promise<void>> {
  const node = lab.node(1);
  const statusOf = async (feature: string): Promise<unknown> =>
    JSON.parse(await node.run(`${CURL} https://${node.address}:8008/kornak/${feature}/status`));
  const idleRepositories = () =>
    until(
      'both repositories are ready and idle',
      async () => {
        const first = BACKUP_STATUS.parse(await statusOf('backup'));
        for (const repository of [first, first.second]) {
          expect(repository).toMatchObject({ running: null, listing: { gaps: [] } });
          expect(repository?.members.filter(({ problem }) => problem !== null)).toEqual([]);
        }
        return first.last_backup !== null && first;
      },
      WITHIN_MS,
    );
  const probeHistory = () =>
    until(
      'the probe reaches every endpoint',
      async () => {
        const { endpoints, history } = PROBE_STATUS.parse(await statusOf('probe'));
        expect(new Set(endpoints.map(({ state }) => state))).toEqual(new Set(['ok']));
        return history;
      },
      WITHIN_MS,
    );
  const fireDrills = async () =>
    (JSON.parse(await node.run('kornakctl operations --json')) as OperationRecord[]).filter(
      ({ kind }) => kind === 'fire drill',
    );

  await idleRepositories();
  for (const job of ['create', 'drill']) await node.run(`kornakctl backup ${job} --repo second`);
  const drill = (await idleRepositories()).second?.last_drill;
  expect(drill).toMatchObject({ ok: true });
  await lab.operator.run('kornakctl setup drill cluster.yml --only switchover --force');
  const drills = await fireDrills();
  expect(drills).toMatchObject([{ state: 'succeeded' }]);
  const { since } = await probeHistory();
  // The next apply may write the kept file again, so this version reads it now.
  await lab.operator.run(`dpkg -i ${LAB_PACKAGE}`);
  const keptFile = `cd "$(mktemp -d)"; kornakctl setup init --from admin@${addressOf(1)} >&2; cat cluster.yml`;
  expect.soft(await lab.operator.run(keptFile)).toBe(await lab.operator.run('cat cluster.yml'));

  return async () => {
    expect.soft(await fireDrills()).toMatchObject(drills);
    expect.soft((await probeHistory()).since).toBe(since);
    expect.soft((await idleRepositories()).second?.last_drill).toEqual(drill);
    for (const command of ['probe', 'backup drill --repo second'])
      expect.soft(await node.try(`kornakctl ${command}`), command).toMatchObject({ code: 0 });
  };
}

export async function expectArchiving(lab: SetupLab): Promise<void> {
  expect.soft(await lab.node(await lab.leader(1)).try(CHECK_ARCHIVE)).toMatchObject({ code: 0 });
}
