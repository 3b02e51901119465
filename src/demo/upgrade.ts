// The demo's major upgrade. It runs the commands that an operator would, and needs two installed versions of PostgreSQL.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { installedVersions } from '../features/upgrade/data/programs.ts';
import type { Member } from '../local/cluster/member.ts';
import { deadlineIn } from '../system/deadline.ts';
import { PROCESS_CLOCK } from '../system/process-clock.ts';
import type { Action } from './script.ts';

const FIND_MS = 30_000;

/** The agents would choose the newest version, which leaves a script nothing to upgrade to. */
export async function binDirToStartWith(script: readonly Action[] = []): Promise<string | undefined> {
  if (!script.some(({ kind }) => kind === 'upgrade')) return undefined;
  return (await installedVersions(deadlineIn(PROCESS_CLOCK, FIND_MS)))[1]?.dir;
}

/** Returns whether the cluster has changed its version. */
export async function upgradeToNewest(
  leader: Member,
  report: (source: string, text: string) => void,
): Promise<boolean> {
  const [newest, older] = await installedVersions(deadlineIn(PROCESS_CLOCK, FIND_MS));
  const current = Number(await readFile(join(leader.dataDir, 'PG_VERSION'), 'utf8'));
  if (newest === undefined || newest.majorVersion <= current) {
    const remedy = older === undefined ? 'install a newer one' : 'start the demo with --script upgrade';
    report('demo', `upgrade: ${current} is the newest version; ${remedy}`);
    return false;
  }
  const run = async (...flags: readonly string[]): Promise<boolean> => {
    report('you', `kornakctl upgrade ${flags.join(' ')}`);
    const { code, stdout, stderr } = await leader.ctl('upgrade', '--force', ...flags);
    for (const line of (code === 0 ? stdout : stderr).trim().split('\n')) report('demo', line);
    return code === 0;
  };
  const isUpgraded = await run('--to', String(newest.majorVersion), '--bin-dir', newest.dir);
  if (isUpgraded) await run('--finish');
  return isUpgraded;
}
