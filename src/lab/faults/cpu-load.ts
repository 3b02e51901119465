import { availableParallelism } from 'node:os';
import { launch } from '../process/launch.ts';

const LOOPS_PER_CORE = 8;

/** Overloads every core with busy loops. Returns a function that stops them. */
export function starveCpu(): () => void {
  const loops = Array.from({ length: LOOPS_PER_CORE * availableParallelism() }, () =>
    launch({ command: ['sh', '-c', 'while :; do :; done'], orphanSignal: 'KILL' }),
  );
  return () => {
    for (const loop of loops) loop.signal('SIGKILL');
  };
}
