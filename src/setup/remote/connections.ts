import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host, SshSettings } from '../cluster-file/cluster-spec.ts';
import { localShell, type Shell, sshShell } from './shell.ts';

export type ShellFor = (host: Host) => Shell;

/** On macOS a socket's path has at most 103 bytes, and 72 are added to this one. ssh would interpret spaces and `%`. */
const CONTROL_PARENT = /^\/[\w./-]{1,30}$/.test(tmpdir()) ? tmpdir() : '/tmp';

/** Gives `work` one shared connection to each host, and closes them afterwards. With `isLocal`, every host is this machine. */
export async function withConnections<Result>(
  ssh: SshSettings,
  isLocal: boolean,
  work: (shellFor: ShellFor, controlDir: string) => Promise<Result>,
): Promise<Result> {
  const controlDir = await mkdtemp(join(CONTROL_PARENT, 'kornak-'));
  const shells = new Map<string, Shell>();
  try {
    return await work((host) => {
      const shell = shells.get(host.address) ?? (isLocal ? localShell() : sshShell(host, ssh, controlDir));
      shells.set(host.address, shell);
      return shell;
    }, controlDir);
  } finally {
    await Promise.all([...shells.values()].map((shell) => shell.close()));
    await rm(controlDir, { recursive: true, force: true });
  }
}
