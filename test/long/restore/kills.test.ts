// Kills each process in each phase of a restore. Wrappers of tar and cp, and the before_stop hook, hold the restore in that phase.
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { KORNAK } from '../../../src/lab/cluster/product.ts';
import { findProgram, launch, type Program } from '../../../src/lab/process/launch.ts';
import { argumentsOf, liveProcesses, signalAll } from '../../../src/lab/process/processes.ts';
import { workingDirectory } from '../../../src/system/process-table.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import { type BackedUp, ctl, now, orderCount, scratchDirectory, withBaseBackup } from '../../support/restores.ts';

/** A shell pattern for the command that runs in each phase. `timeline` is the cluster's. */
const PHASES: Readonly<Record<string, (timeline: number) => string | undefined>> = {
  extract: () => 'tar *--directory=*',
  replay: () => 'cp */archive/0* pg_wal/RECOVERYXLOG',
  stop: () => 'before_stop*',
  promote: (timeline) => `cp */archive/${(timeline + 1).toString(16).toUpperCase().padStart(8, '0')}.history pg_wal/*`,
  exchange: () => 'cp --archive *',
  // Held by freezing the replica's agent.
  rebuild: () => undefined,
};

const VICTIMS: Readonly<Record<string, (member: TestMember, tool: Program) => Promise<void> | void>> = {
  kornakctl: (_, tool) => tool.signal('SIGKILL'),
  'feature host': (member) => {
    const hosts = member
      .processes()
      .jobs.filter(
        ({ pid }) =>
          argumentsOf(pid).some((word) => word.includes('features')) && argumentsOf(pid)[0]?.endsWith('node'),
      );
    expect(hosts).toHaveLength(1);
    signalAll(hosts, 'SIGKILL');
  },
  agent: async (member) => {
    await member.killAgent();
    member.start();
  },
  PostgreSQL: (member) => {
    const servers = liveProcesses().filter(({ pid }) => workingDirectory(pid)?.startsWith(member.dataDir) === true);
    signalAll(servers, 'SIGKILL');
  },
};

function writeGates(): string {
  const dir = scratchDirectory();
  const hold = `while [ -e ${dir}/pattern ]; do case "\${0##*/} $*" in $(/bin/cat ${dir}/pattern)) : > ${dir}/reached; sleep 0.1;; *) break;; esac; done`;
  for (const name of ['tar', 'cp', 'before_stop'])
    writeFileSync(`${dir}/${name}`, `#!/bin/sh\n${hold}\nexec ${findProgram(name) ?? 'true'} "$@"\n`, { mode: 0o755 });
  return dir;
}

/** Starts a restore that brings back deleted rows, and returns once it is held in the phase. */
async function restoreUntil(
  phase: string,
  { cluster, source }: BackedUp,
  gates: string,
  leader: TestMember,
): Promise<Program> {
  await leader.sql('truncate orders; insert into orders select generate_series(1, 1000)');
  const target = await now(leader);
  await leader.sql('delete from orders where id > 10');
  const timeline = Number((await leader.api('/patroni')).json['timeline']);
  const pattern = PHASES[phase]?.(timeline);
  rmSync(`${gates}/reached`, { force: true });
  if (pattern === undefined) for (const replica of cluster.others(leader)) replica.signal('SIGSTOP');
  else writeFileSync(`${gates}/pattern`, pattern, { mode: 0o644 });
  const command = KORNAK.ctl(leader.file, 'restore', '--force', '--to-time', target, ...source);
  const tool = launch({ command, logFile: `${gates}/kornakctl.log`, orphanSignal: 'KILL' });
  const isReached = async (): Promise<boolean> =>
    pattern === undefined
      ? (await leader.api('/kornak/restore/status')).text.includes('rebuilding')
      : existsSync(`${gates}/reached`);
  await until(`the restore is in phase ${phase}`, isReached, 60_000);
  return tool;
}

describe.each(Object.keys(PHASES))('a restore that is killed in phase %s', (phase) => {
  test.each([
    ['--resume', 1000],
    ['--undo', 10],
  ] as const)('ends cleanly with %s', async (action, expected) => {
    const gates = writeGates();
    const command =
      () =>
      (...args: readonly string[]) => ['env', `PATH=${gates}:${process.env['PATH']}`, ...KORNAK.agent(...args)];
    const backedUp = await withBaseBackup({ command });
    const { cluster } = backedUp;
    for (const member of cluster.members) await member.edit({ postgresql: { before_stop: `${gates}/before_stop` } });
    await ctl(backedUp.leader, 'reload', cluster.scope, '--force');

    for (const [victim, kill] of Object.entries(VICTIMS)) {
      const leader = await cluster.healthy();
      const tool = await restoreUntil(phase, backedUp, gates, leader);
      await kill(leader, tool);
      const isStillRunning = ['kornakctl', 'PostgreSQL'].includes(victim);
      // An operator's next command reaches a restore that is still running before it can finish.
      const ending = until(
        'the member answers',
        async () => (await leader.api('/kornak/restore/status')).status === 200,
      ).then(async () => {
        if (phase === 'extract' && action === '--resume' && !isStillRunning) {
          const unconfirmed = await leader.ctl('restore', action);
          expect([unconfirmed.code, unconfirmed.stdout]).toEqual([1, expect.stringContaining('Resume the restore')]);
        }
        return leader.ctl('restore', action, '--force');
      });
      if (isStillRunning && action === '--undo')
        await Promise.race([
          ending,
          until('undo has begun', async () =>
            (await leader.api('/kornak/restore/tasks')).text.split('"running"')[0]?.includes('"undo"'),
          ),
        ]);
      rmSync(`${gates}/pattern`, { force: true });
      for (const replica of cluster.others(leader)) replica.signal('SIGCONT');
      const { code, stdout, stderr } = await ending;
      tool.signal('SIGKILL');

      await cluster.healthy();
      const counts = await Promise.all(cluster.members.map((member) => orderCount(member)));
      // A restore that is still running may finish before --resume, or roll itself back when its PostgreSQL dies.
      const isOver = isStillRunning && stderr.includes('KN0236');
      const hasRolledBack = victim === 'PostgreSQL' && counts[0] === 10 && /KN023[26]/.test(stderr);
      expect(isOver || hasRolledBack || code === 0, `${victim}: ${stdout}${stderr}`).toBe(true);
      expect(counts, victim).toEqual(hasRolledBack ? [10, 10] : [expected, expected]);
      expect(String(await cluster.storeValue('kornak/restore')), victim).not.toContain('"phase"');
      expect(
        readdirSync(leader.dir).filter((name) => name.startsWith('data.restore-')),
        victim,
      ).toEqual([]);
    }
  });
});
