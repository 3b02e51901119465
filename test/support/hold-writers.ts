import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** F_SETLEASE with F_RDLCK, which Node has no call for. It lasts until standard input ends. */
const READ_LEASE = `$| = 1; $SIG{IO} = sub { print "waited for" };
open(F, "<", $ARGV[0]) && fcntl(F, 1024, 0) or die $!; print "held"; <STDIN>`;
const PATIENCE_MS = 30_000;

/** Blocks writers of the file until it is released, for at most 45 s. Readers are not blocked. */
export async function holdWriters(path: string): Promise<{ waitedFor: Promise<unknown>; release: () => void }> {
  const holder = spawn('perl', ['-e', READ_LEASE, path], { stdio: ['pipe', 'pipe', 'inherit'] });
  const word = (): Promise<unknown> => once(holder.stdout, 'data', { signal: AbortSignal.timeout(PATIENCE_MS) });
  await word();
  return { waitedFor: word(), release: () => void holder.stdin.end() };
}
