import type { ChildProcess } from 'node:child_process';
import { failed, type Result, succeeded } from '../core/basics/result.ts';
import { reasonOf } from '../core/basics/thrown.ts';

/**
 * Returns the child, or why the system could not start it: no memory, no descriptors for the pipes, or arguments that
 * are too long. Node.js throws for some of these, and returns a child without pipes for the rest. A missing program is
 * reported by the `error` event.
 */
export function spawned<C extends ChildProcess>(start: () => C): Result<C> {
  try {
    const child = start();
    const { stdio }: { readonly stdio?: unknown } = child;
    if (stdio !== undefined) return succeeded(child);
    child.on('error', () => {}); // The same failure is emitted a moment later.
    return failed('too many open files');
  } catch (error) {
    return failed(reasonOf(error));
  }
}
