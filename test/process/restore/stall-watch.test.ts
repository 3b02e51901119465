import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { withStallWatch } from '../../../src/features/restore/copy/stall-watch.ts';
import { writerMark } from '../../../src/postgres/jobs/context/copy-programs.ts';
import { FakeClock } from '../../support/runtime-ports.ts';

test('an extraction may be slow, but is ended after ten minutes without data', async () => {
  const clock = new FakeClock();
  const dir = `/copy-${randomUUID()}`;
  const writer = spawn('cat', { env: { ...process.env, ...writerMark(dir) }, stdio: ['pipe', 'ignore', 'ignore'] });
  onTestFinished(() => void writer.kill());
  await once(writer, 'spawn');

  const extraction = withStallWatch(clock, dir, async (stalled) => {
    for (let part = 0; part < 3; part += 1) {
      await new Promise((resolve) => void writer.stdin.write(Buffer.alloc(4 << 20), resolve));
      await clock.advance(300_000);
    }
    const wasPatient = !stalled.aborted;
    await clock.advance(660_000);
    if (wasPatient) stalled.throwIfAborted();
  });

  await expect(extraction).rejects.toMatchObject({ problem: { code: 'KN0227' } });
});
