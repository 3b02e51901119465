// The table's row for the maintenance window, which needs systemd and apt. Only the untroubled standby has a package to update.
import { describe, expect } from 'vitest';
import { sampleOf } from '../../../scripts/tiers/sample.mjs';
import { REPOSITORY } from '../../../lab/machines/machine.ts';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import type { OperationRecord } from '../../../src/core/operations/record.ts';
import { WINDOW_PATHS, type WindowState } from '../../../src/features/health/facts/window.ts';
import { until } from '../../../src/local/wait.ts';
import { clusterFile, SetupLab } from '../../support/setup-lab.ts';
import { type Node, Rig, sql, untilShell, VOLUME_MB } from './rig.ts';
import { describeTable, type Operation } from './table.ts';
import { ETCD_AWAY, OF_SPARE, PRIMARY_DIES } from './troubles.ts';

/** It is small, and of the running services only PostgreSQL has loaded it. */
const PACKAGE = 'libxml2';
const SUFFIX = '+lab1';
const ROUND_MS = 120_000;

async function createRig(): Promise<Rig> {
  const lab = await SetupLab.create(3, { debian: 12, volumeMB: VOLUME_MB });
  try {
    const nodes = [1, 2, 3].map((node) => lab.node(node));
    await lab.room.publishNewer(PACKAGE, { suffix: SUFFIX });
    await Promise.all(nodes.map((node) => node.run(`apt-get -qq update; apt-get -qq install ${PACKAGE}`)));
    const closed = new Date(Date.now() + 43_200_000).toISOString().slice(11, 16);
    await lab.apply(clusterFile([1, 2, 3], `databases: {shop: {}}\nupdates: {window: daily ${closed}}`));
    const password = await lab.operator.run('cat shop.secrets/users/shop.password');
    return new Rig({ nodes, app: lab.operator.host, password, dir: lab.room.sharedDir, remove: () => lab.remove() });
  } catch (error) {
    await lab.remove();
    throw error;
  }
}

let openedMs = Date.now() - 600_000;

/** Moves the window's start to a new time in the recent past, which is much faster than `setup apply`. Returns the round. */
async function openWindow(nodes: readonly Node[]): Promise<string> {
  openedMs += 60_000;
  const start = new Date(openedMs - (openedMs % 60_000));
  const edit = `s/"cron": ".*"/"cron": "${start.getUTCMinutes()} ${start.getUTCHours()} * * *"/`;
  await Promise.all(nodes.map((node) => node.run(`sed -i '${edit}' ${WINDOW_PATHS.settings}`)));
  return start.toISOString();
}

/** Does what the timer does. A frozen machine does not answer. */
async function startRound(nodes: readonly Node[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.try('timeout 3 systemctl start --no-block kornak-update')));
}

async function stateOf(node: Node, round: string): Promise<WindowState | undefined> {
  const { stdout } = await node.try(`cat ${WINDOW_PATHS.state}`);
  const state = stdout === '' ? undefined : (JSON.parse(stdout) as WindowState);
  return state?.report.round === round ? state : undefined;
}

async function progressOf(node: Node): Promise<string> {
  const records = JSON.parse(await node.run('kornakctl operations --json')) as readonly OperationRecord[];
  return JSON.stringify(records.find(({ kind }) => kind === 'host update')?.progress ?? '');
}

/** Nobody watches a window, so one that has to wait must continue by itself, with no command. */
const TURN: Operation = {
  name: "a window's turn",
  needsSpare: true,
  async prepare({ primary, standby, spare }) {
    const nodes = [primary, standby, spare];
    await Promise.all(nodes.map((node) => node.stop('kornak-update.timer kornak-update')));
    await standby.run(`dpkg -i ${REPOSITORY}/${PACKAGE}.deb; : > /var/log/dpkg.log`);
    const round = await openWindow(nodes);
    const began = new Date().toISOString();
    const isUpdated = async () => (await stateOf(standby, round))?.report.state === 'updated';
    return {
      async run(namesCause) {
        await startRound(nodes);
        const look = async (): Promise<{ readonly message?: string }> => {
          if (await isUpdated()) return {};
          const states = await Promise.all(nodes.map((node) => stateOf(node, round)));
          const reasons = states.flatMap((state) => state?.report.reason ?? []);
          const message = [...reasons, ...(primary.isOn ? [] : [await progressOf(standby)])].join('\n');
          if (!namesCause(message)) throw new Error(message);
          return { message };
        };
        return (await until('the turn is over, or the window says why it waits', look, ROUND_MS)).message;
      },
      midway: () => untilShell(standby, `grep -q ' upgrade ${PACKAGE}' /var/log/dpkg.log`),
      async recover() {
        await startRound(nodes);
        await until('the turn is over', isUpdated, ROUND_MS);
      },
      async verify() {
        expect(await standby.run(`dpkg-query -W ${PACKAGE}`)).toContain(SUFFIX);
        expect(await sql(standby, `SELECT pg_postmaster_start_time() > '${began}'`)).toBe('t');
        await until('the turn is released', async () => (await stateOf(standby, round))?.turn === undefined);
      },
    };
  },
};

// The shift selects a trouble that troubles/spare leaves out.
describe.skipIf(machinesMissing())('under writes', () =>
  describeTable(createRig, [TURN], [ETCD_AWAY, PRIMARY_DIES, ...sampleOf(OF_SPARE, 4, 1)]),
);
