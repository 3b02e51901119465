// The files that would stop the next start of this member's PostgreSQL or agent. A reload only logs their mistakes.
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { checkFiles } from '../../../config/checks/check-files.ts';
import { loadAtStart } from '../../../config/load.ts';
import type { Clock } from '../../../ports/clock.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import type { LocalMember } from '../../feature.ts';
import { fromDisk } from './from-disk.ts';
import type { BrokenFile } from './member-facts.ts';
import { type FileMistake, serverFileMistakes, serverFiles } from './server-files.ts';

const CHECK_MS = 10_000;
/** Finds the changes in other files, such as those that these include. */
const AGAIN_MS = 300_000;
const MISTAKES_MAX = 5;
/** Such a path names an open file of the agent, and something else in this process. */
const DESCRIPTOR = /^\/(dev\/stdin$|dev\/fd\/|proc\/self\/)/;

interface Reading {
  readonly broken: readonly BrokenFile[] | undefined;
  /** Set if the files were found to be sound. */
  readonly sound?: { readonly stamp: string; readonly atMs: number };
}

const readings = new WeakMap<LocalMember, Reading>();

/** Undefined if it is not known. Sound files cost only a stat each, until they change. Never rejects. */
export async function brokenFiles(
  member: LocalMember,
  clock: Clock,
  isFresh: boolean,
): Promise<readonly BrokenFile[] | undefined> {
  await fromDisk('configuration files', async () => {
    const stamp = await stampOf(member);
    const atMs = clock.bootMs();
    const { broken: earlier, sound } = readings.get(member) ?? {};
    if (!isFresh && sound?.stamp === stamp && atMs - sound.atMs < AGAIN_MS) return;
    const [agent, server] = await Promise.all([
      agentFileMistakes(member.configPaths),
      serverFileMistakes(member, deadlineIn(clock, CHECK_MS)).catch(() => undefined),
    ]);
    // A server that such a file keeps from starting cannot be asked about it.
    const ofServer = server ? brokenFor('postgres', server) : (earlier ?? []).filter((it) => it.program === 'postgres');
    const broken = [...ofServer, ...brokenFor('agent', agent)];
    const isSound = broken.length === 0 && server !== undefined;
    readings.set(
      member,
      isSound ? { broken, sound: { stamp, atMs } } : { broken: broken.length > 0 ? broken : undefined },
    );
  });
  return readings.get(member)?.broken;
}

function brokenFor(program: BrokenFile['program'], mistakes: readonly FileMistake[]): readonly BrokenFile[] {
  return mistakes.slice(0, MISTAKES_MAX).map(({ file, problem }) => ({ program, file, problem }));
}

async function stampOf(member: LocalMember): Promise<string> {
  const entries = member.configPaths.map(async (path) =>
    (await readdir(path).catch(() => [''])).map((name) => join(path, name)),
  );
  const paths = [...serverFiles(member), ...(await Promise.all(entries)).flat()];
  const found = await Promise.all(paths.map((path) => stat(path).catch(() => undefined)));
  return found.map((each) => `${each?.ctimeMs} ${each?.size}`).join();
}

/** This process has the agent's environment and account, so it reads the files as the agent would. */
export async function agentFileMistakes(paths: readonly string[]): Promise<readonly FileMistake[]> {
  const [first] = paths;
  if (first === undefined || paths.some((path) => DESCRIPTOR.test(path))) return [];
  const { config, findings, place } = await loadAtStart(paths, process.env);
  const missing = (config === undefined ? [] : await checkFiles(config)).map(({ path, severity, reason }) => ({
    path: path.join('.'),
    location: place(path),
    severity,
    reason,
  }));
  return [...findings, ...missing]
    .filter(({ severity }) => severity === 'error')
    .map(({ path, reason, location }) => {
      const problem = path === '' || path === first ? reason : `${path}: ${reason}`;
      return location?.kind === 'file'
        ? { file: location.file, problem: `line ${location.line}: ${problem}` }
        : { file: first, problem };
    });
}
