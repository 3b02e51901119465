// Two of three machines are lost while a client writes. The tests build on each other.
// One named standby has every row. setup/quorum-mode loses the same machines in setup's default mode.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Machine } from '../../../lab/machines/machine.ts';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { isActive, isOutage } from '../../../src/features/alerts/ledger/transitions.ts';
import { REPORT } from '../../../src/features/alerts/report.ts';
import { type Client, clusterFile, installCluster, type SetupLab } from '../../support/setup-lab.ts';
import { addZeroSegment, damageRecord, sqlOn } from './damaged-wal.ts';
import { DATA_DIR, type Disaster, expectAllRows, loseAllBut, machineWithRole, untilFenced } from './lost-machines.ts';
import { runSection, runStep } from './page.ts';

const VIRTUAL_IP = '10.0.0.100';
const FILE = clusterFile(
  [1, 2, 3],
  `proxy: {virtual_ip: ${VIRTUAL_IP}}\nfirewall: true\nbackup: {repository: {path: /mnt/backups}}
postgresql: {synchronous_mode: on}
alerts: {channels: [{command: /bin/true}]}`,
);

const POLL = { timeout: 45_000, interval: 1_000 };

/** The problems that the machine's alerts see, and the outages that they have not resolved. */
async function alertsOn(machine: Machine): Promise<readonly unknown[]> {
  const url = `https://${machine.address}:8008/kornak/alerts/report?fresh=true`;
  const login = '--cacert tls/ca.crt --user "kornak:$(cat secrets/restapi.password)"';
  const { findings, ledger } = REPORT.parse(JSON.parse(await machine.run(`cd /etc/kornak; curl -fsS ${login} ${url}`)));
  return [...findings, ...ledger.incidents.filter((each) => isOutage(each) && isActive(each))];
}

describe.skipIf(machinesMissing())("the loss of etcd's majority", { timeout: 600_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  let disaster: Disaster;
  let replayed: string;

  beforeAll(async () => {
    ({ lab, client } = await installCluster(FILE));
    await client.startWriting();
  });
  afterAll(() => lab.remove());

  const refusal = async (flags: string): Promise<string> =>
    (await lab.operator.try(`kornakctl setup recover cluster.yml ${flags}`, 'n\n')).stderr;

  it('refuses to recover a healthy cluster', async () => {
    expect(await refusal('--force --lost pg1,pg2')).toContain('KN2605');
  });

  it('names the command, and refuses a wrong list of machines', async () => {
    replayed = await sqlOn(await machineWithRole(lab, 'Sync Standby'), 'SELECT pg_last_wal_replay_lsn()');
    await client.acknowledges();
    disaster = await loseAllBut(lab, 'Sync Standby');
    const { survivor, lost, names } = disaster;
    const refusals = await Promise.all(
      [`--lost ${lost[0]?.name}`, `--lost ${names},pg9`, `--lost ${names}`].map(refusal),
    );
    expect(refusals.map((text) => /KN\d+/.exec(text)?.[0])).toEqual(['KN2603', 'KN2602', 'KN2611']);
    const [doctor, plan] = await Promise.all([
      survivor.try('kornakctl doctor'),
      survivor.try('kornakctl recover --plan'),
    ]);
    expect.soft(doctor.stdout).toContain('no_primary');
    for (const { stdout } of [doctor, plan]) expect.soft(stdout).toMatch(/kornakctl\s+setup\s+recover/);
  });

  it('leaves a survivor running whose WAL is too damaged for a restart', async () => {
    const repair = await damageRecord(disaster.survivor, replayed);
    const text = await refusal(`--force --lost ${disaster.names}`);
    await repair();
    expect(text).toContain('KN2616');
    expect(await sqlOn(disaster.survivor, 'SELECT pg_is_in_recovery()')).toBe('t');
  });

  it('continues from the synchronous standby with every row, beside a zero-filled segment', async () => {
    await addZeroSegment(disaster.survivor);
    const output = await runSection(lab.room, 'Most machines are lost', disaster.substitutions);
    await expectAllRows(client);
    expect(client.url).toContain(`@${VIRTUAL_IP}:6432/`);
    expect(output).toContain(`${disaster.survivor.name} was a synchronous standby`);
    const files = await disaster.survivor.run(
      String.raw`cd /etc/kornak; ls /var/lib/kornak-etcd/data.before-*/member/snap/db; cat endpoints.json; grep -h ':2379\| server ' *.yml haproxy.cfg`,
    );
    for (const { address } of disaster.lost) expect(files).not.toContain(address);
  });

  it('stops the lost machines before they promote, and keeps the virtual IP', async () => {
    await Promise.all(disaster.lost.map((machine) => machine.boot()));
    await untilFenced(disaster);
    for (const machine of disaster.lost) {
      expect(await machine.run('cat /var/log/kornak/*.log')).not.toContain('promoted PostgreSQL');
      expect(await machine.run('ip address')).not.toContain(VIRTUAL_IP);
    }
    await expectAllRows(client);
  });

  it('advises --returned on both sides, and leaves no page open', async () => {
    const { survivor, lost, names } = disaster;
    for (const machine of lost) await expect.poll(() => alertsOn(machine), POLL).toEqual([]);
    for (const { stdout } of await Promise.all([survivor, ...lost].map((each) => each.try('kornakctl doctor')))) {
      expect(stdout).toContain(`kornakctl setup recover cluster.yml --returned ${names}`);
      expect(stdout).not.toMatch(/reinstall\s+it/);
    }
  });

  it('takes them back only without their old data, which it keeps', async () => {
    const [applied, destroyed] = await Promise.all([
      lab.operator.try('kornakctl setup apply cluster.yml --force'),
      refusal(`--force --destroyed ${disaster.names}`),
    ]);
    expect(applied.stderr).toContain('KN2613');
    expect(destroyed).toContain('KN2604');
    await runSection(lab.room, 'If a lost machine returns', disaster.substitutions);
    await expectAllRows(client);
    expect(await lab.etcdMembers(1)).toEqual(['pg1', 'pg2', 'pg3']);
    for (const machine of disaster.lost)
      expect(await machine.run(`ls ${DATA_DIR}.before-recovery-*`)).toContain('PG_VERSION');
  });

  it('continues from the primary, on that machine and without the file', async () => {
    disaster = await loseAllBut(lab, 'Leader');
    const command = `kornakctl setup recover --lost ${disaster.names} --force`;
    const step = { host: disaster.survivor.name, command, input: '', shown: [], options: {} };
    expect(await runStep(lab.room, step)).toContain(`${disaster.survivor.name} was the primary`);
    await expectAllRows(client);
    expect(await runStep(lab.room, step)).toContain('The recovery of shop has finished.');
  });
});
