// Starts the background work of the backup feature on a member.
import { answerWanted } from './archive/fill.ts';
import { reviewHold } from './archive/takeover.ts';
import { Watcher } from './archive/watcher.ts';
import { keepUnarchivedWal } from './archive/keep-wal.ts';
import { within } from '../../system/deadline.ts';
import type { LocalMember } from '../feature.ts';
import { Announcer } from './member/announcer.ts';
import { type BackupContext, Setup } from './member/setup.ts';
import { Automatic } from './operations/automatic.ts';
import { serveClone } from './operations/clone.ts';
import { withdrawStaleDelegation } from './operations/delegate.ts';
import { removeScratch } from './operations/run-drill.ts';
import type { Service } from './operations/start.ts';

const QUICK_MS = 500;
const SERVER_MS = 2_000;

export async function startService(context: BackupContext, member: LocalMember): Promise<Service> {
  const setup = new Setup(context, member);
  const watcher = new Watcher(setup);
  const announcer = new Announcer(setup, watcher);
  const automatic = new Automatic({ setup, watcher });
  // Separate loops, so that a repository that hangs delays nothing else.
  const repeat = (intervalMs: number, work: () => Promise<unknown>): void =>
    context.repeat(intervalMs, async () => {
      if (setup.isConfigured) await work();
    });
  // Left by a drill that was killed.
  await within(
    removeScratch(setup).catch(() => undefined),
    setup.deadline(SERVER_MS),
  );
  // Before the script for archive_command is written. The next run reports a failure.
  await within(
    setup.writeHoldFile().catch(() => undefined),
    setup.deadline(SERVER_MS),
  );
  context.repeat(QUICK_MS, () => setup.writeHoldFile());
  repeat(QUICK_MS, () => setup.repository().catch(() => undefined));
  repeat(QUICK_MS, () => serveClone(setup));
  repeat(SERVER_MS, async () => {
    await watcher.readServer();
    await announcer.publish();
  });
  repeat(QUICK_MS, () => watcher.inspectIfDue());
  repeat(QUICK_MS, () => keepUnarchivedWal(setup, () => watcher.keepsWal));
  repeat(QUICK_MS, () => answerWanted(setup, (files) => watcher.supply(files)));
  repeat(QUICK_MS, () => reviewHold({ setup, watcher }));
  repeat(QUICK_MS, () => automatic.run());
  context.repeat(QUICK_MS, () => withdrawStaleDelegation(setup));
  return { setup, watcher };
}
