// Starts the background work of the backup feature on a member.
import { removeTree } from '../../system/file-tree.ts';
import { exists } from '../../system/write-file.ts';
import { answerWanted } from './archive/fill.ts';
import { recordForeignTimelines } from './archive/foreign.ts';
import { shareSuspension } from './archive/suspension.ts';
import { reviewHold } from './archive/takeover.ts';
import { Watcher } from './archive/watcher.ts';
import { keepUnarchivedWal } from './archive/keep-wal.ts';
import { within } from '../../system/deadline.ts';
import type { LocalMember } from '../feature.ts';
import { Announcer } from './member/announcer.ts';
import { type BackupContext, RepositorySetup } from './member/repository-setup.ts';
import { Automatic } from './operations/automatic.ts';
import { serveClone } from './operations/clone.ts';
import { withdrawStaleDelegation } from './operations/delegate.ts';
import { removeScratch } from './operations/run-drill.ts';
import type { Service, Services } from './operations/start.ts';
import { QuickWork } from './quick-work.ts';
import { settingsKeeper } from './saved-settings.ts';

const SERVER_MS = 2_000;

export async function startServices(context: BackupContext, member: LocalMember): Promise<Services> {
  const setups = [new RepositorySetup(context, member), new RepositorySetup(context, member, 'second')] as const;
  const quick = new QuickWork(context, member);
  const services = await Promise.all([startService(setups[0], quick), startService(setups[1], quick)]);
  const [first, second] = services;
  const schedulers = services.map((service) => [service.setup, new Automatic(service)] as const);
  quick.add(() => (first.setup.isConfigured ? serveClone(...setups) : undefined));
  quick.add(() => keepUnarchivedWal(setups, () => first.watcher.keepsWal));
  quick.add(async () => {
    for (const [setup, automatic] of schedulers) if (setup.isConfigured) await automatic.run();
  });
  context.repeat(SERVER_MS, () => removeIfUnused(second.setup));
  return services;
}

/** The directory has the secrets of a repository that was removed, and `backup list` would still find it there. */
async function removeIfUnused(second: RepositorySetup): Promise<void> {
  const { context } = second;
  if (second.isConfigured || !context.cluster().isCurrent || !(await exists(context.dir))) return;
  await second.stopArchiver();
  await removeTree(context.dir);
}

async function startService(setup: RepositorySetup, quick: QuickWork): Promise<Service> {
  const { context } = setup;
  const writeHoldFile = async (): Promise<void> => {
    if (setup.name === 'first' || setup.isConfigured) await setup.writeHoldFile();
  };
  const watcher = new Watcher(setup);
  const announcer = new Announcer(setup, watcher);
  // Separate loops, so that a repository that hangs delays nothing else.
  const ifConfigured = (work: () => Promise<unknown>) => async (): Promise<void> => {
    if (setup.isConfigured) await work();
  };
  // Left by a drill that was killed.
  await within(
    removeScratch(setup).catch(() => undefined),
    setup.deadline(SERVER_MS),
  );
  // Before the script for archive_command is written. The next run reports a failure.
  await within(
    writeHoldFile().catch(() => undefined),
    setup.deadline(SERVER_MS),
  );
  quick.add(writeHoldFile);
  quick.add(ifConfigured(() => setup.repository().catch(() => undefined)));
  const readServer = async (): Promise<void> => {
    await watcher.readServer();
    if (watcher.isInspectionDue) quick.hurry();
    if (watcher.facts !== undefined) await shareSuspension(setup, watcher.facts.timeline === undefined);
    await announcer.publish();
    await recordForeignTimelines({ setup, watcher });
  };
  context.repeat(SERVER_MS, ifConfigured(readServer));
  quick.add(ifConfigured(() => watcher.inspectIfDue()));
  context.repeat(SERVER_MS, ifConfigured(settingsKeeper({ setup, watcher })));
  quick.add(ifConfigured(() => answerWanted(setup, (files) => watcher.supply(files))));
  quick.add(ifConfigured(() => reviewHold({ setup, watcher })));
  quick.add(() => withdrawStaleDelegation(setup));
  return { setup, watcher };
}
