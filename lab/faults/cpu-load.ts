import { availableParallelism } from 'node:os';
import { launch } from '../../src/local/process/launch.ts';

const LOOPS_PER_CORE = 8;

/** Overloads every core with busy loops. Returns a function that stops them. */
export function starveCpu(loopsPerCore = LOOPS_PER_CORE): () => void {
  const loops = Array.from({ length: loopsPerCore * availableParallelism() }, () =>
    launch({ command: ['sh', '-c', 'while :; do :; done'], orphanSignal: 'KILL' }),
  );
  return () => {
    for (const loop of loops) loop.signal('SIGKILL');
  };
}
