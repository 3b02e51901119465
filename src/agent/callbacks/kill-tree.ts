import { signal } from '../../postgres/access/processes/kill-server.ts';
import { allProcesses } from '../../system/process-table.ts';

/** Kills a process and its descendants. They are stopped first, so that none can fork in the meantime. */
export function killTree(pid: number): void {
  signal(pid, 'SIGSTOP');
  const tree = new Set([pid]);
  for (let before = 0; before !== tree.size;) {
    before = tree.size;
    for (const found of allProcesses()) {
      if (tree.has(found.pid) || !tree.has(found.parentPid)) continue;
      tree.add(found.pid);
      signal(found.pid, 'SIGSTOP');
    }
  }
  for (const each of tree) signal(each, 'SIGKILL');
  // Also kill processes that have left the tree but are still in the process group.
  signal(-pid, 'SIGKILL');
}
