// The primary's turn in a maintenance window, held in its preparation by a frozen checkpointer. The tests build on each other.
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { RECHECK_VARIABLE } from '../../../src/client/operations/preparation-api.ts';
import { unfinishedTurn } from '../../../src/core/operations/host-update.ts';
import type { OperationRecord } from '../../../src/core/operations/record.ts';
import { until } from '../../../src/local/wait.ts';
import { WINDOW_PATHS } from '../../../src/features/health/facts/window.ts';
import { clusterFile, installCluster, type SetupLab } from '../../support/setup-lab.ts';

const NODES = [1, 2, 3, 4];
const CLOSED = new Date(Date.now() + 43_200_000).toISOString().slice(11, 16);
const fileOf = (nodes: readonly number[]) => clusterFile(nodes, `updates: {window: daily ${CLOSED}}`);
const slowly = <Value>(what: string, find: () => Promise<Value>) => until(what, () => sleep(1_000).then(find), 180_000);

describe.skipIf(machinesMissing())("the primary's turn", { timeout: 400_000 }, () => {
  let lab: SetupLab;
  let primary: number;
  let other: number;
  let checkpointer: string;

  const records = async () =>
    JSON.parse(await lab.node(other).run('kornakctl operations --json')) as readonly OperationRecord[];
  const preparation = () =>
    slowly('the switchover is preparing', async () =>
      (await records()).find(({ kind, state }) => kind === 'switchover' && state === 'running'),
    );
  const isUpdating = async () => (await lab.node(primary).try('systemctl is-active kornak-update')).code === 0;

  beforeAll(async () => {
    ({ lab } = await installCluster(fileOf(NODES), NODES.length, { debian: 12 }));
    primary = await lab.leader(1);
    other = (primary % 3) + 1;
    checkpointer = await lab.node(primary).run("pgrep -u postgres -f ': checkpointer'");
    await lab.node(primary).run(`kill -STOP ${checkpointer}; touch /run/reboot-required`);
    const now = new Date();
    const open = `s/"cron": ".*"/"cron": "${now.getUTCMinutes()} ${now.getUTCHours()} * * *"/`;
    for (const node of NODES)
      await lab
        .node(node)
        .run(
          `cp ${WINDOW_PATHS.settings} /run/window; sed -i '${open}' ${WINDOW_PATHS.settings}; systemctl start kornak-update`,
        );
  }, 900_000);
  afterAll(() => lab.remove());

  it('begins again after a standby was briefly away', async () => {
    const first = await preparation();
    await lab.node(other).run('systemctl stop kornak');
    const ended = await slowly('the turn ends', async () =>
      (await records()).find(({ id, state }) => id === first.parent && state !== 'running'),
    );
    await lab.node(other).run('systemctl start kornak');
    expect([ended.problem?.code, ended.recovery]).toEqual(['KN2953', undefined]);
    expect((await preparation()).parent).not.toBe(first.parent);
  });

  it('ends when the node is removed, together with its switchover', async () => {
    const node = lab.node(primary);
    for (const each of NODES) await lab.node(each).run(`cp /run/window ${WINDOW_PATHS.settings}`);
    const { id } = await preparation();
    const removal = lab.tryApply(fileOf(NODES.filter((each) => each !== primary)));
    await slowly('the update ends', async () => !(await isUpdating()));
    await slowly('its record is closed', async () =>
      (await records()).every(({ kind, state }) => kind !== 'host update' || state !== 'running'),
    );
    expect((await records()).find((record) => record.id === id)?.problem?.code).toBe('KN0561');
    await node.run(`kill -CONT ${checkpointer}`);
    const { code, stderr } = await removal;
    expect(code, stderr).toBe(0);
    expect([unfinishedTurn(await records()), await isUpdating(), node.boots]).toEqual([undefined, false, 1]);
    expect(await lab.members(other)).toHaveLength(3);
  });

  it("passes an update's second check in a healthy cluster", async () => {
    const before = await lab.leader(other);
    const names = (await lab.members(other)).map(({ Member }) => Member);
    const recheck = JSON.stringify({ expected: names, acceptedLosses: [] });
    await lab.node(before).run(`${RECHECK_VARIABLE}='${recheck}' kornakctl switchover --force`);
    expect(await lab.leader(other)).not.toBe(before);
  });
});
