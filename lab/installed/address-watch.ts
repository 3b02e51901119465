// Records each time that a machine takes an address, from the kernel's notifications. Polling would miss a short move.
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { InstalledNode } from './node.ts';

export class AddressWatch {
  /** On the clock of performance.now(). */
  readonly takenMs: number[] = [];
  readonly #monitors: readonly ChildProcess[];

  constructor(nodes: readonly InstalledNode[], address: string) {
    this.#monitors = nodes.map(({ host }) => {
      const monitor = spawn('ip', ['-n', host.namespace, '-o', 'monitor', 'address']);
      createInterface({ input: monitor.stdout }).on('line', (line) => {
        if (!line.startsWith('Deleted') && line.includes(` ${address}/`)) this.takenMs.push(performance.now());
      });
      return monitor;
    });
  }

  stop(): void {
    for (const monitor of this.#monitors) monitor.kill();
  }
}
