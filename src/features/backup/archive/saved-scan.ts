// The scan of this member's repository. It is saved in the state directory, so that it continues after a restart.
import { join } from 'node:path';
import { z } from 'zod';
import { ARCHIVE_NOTES } from '../../../config/features/backup-commands.ts';
import type { Problem } from '../../../errors/problem.ts';
import { TIMELINES_FILE } from '../../../postgres/access/wal/archive-notes.ts';
import { allEnded } from '../../../system/all-ended.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { storedFile } from '../../../system/stored-file.ts';
import { logFailure } from '../../host/problem-of.ts';
import { timelineOf } from '../../repository/archive-index.ts';
import { ArchiveScanner, type ScanOptions } from '../../repository/archive-scanner.ts';
import type { Catalog, Contents } from '../../repository/coverage.ts';
import { archiveOf } from '../../repository/pgbackrest/archive.ts';
import type { RepositorySetup } from '../member/repository-setup.ts';

const STRETCH = z.tuple([z.int(), z.int(), z.number(), z.number()]);
const SAVED = z.object({ archive: z.string(), complete: z.array(z.tuple([z.string(), z.array(STRETCH)])) });
const FILE = storedFile({ version: 1, schema: SAVED, ifUnreadable: 'ignore' });
const SAVE_EVERY_MS = 300_000;

export class SavedScan {
  readonly #setup: RepositorySetup;
  readonly #path: string;
  #current: { readonly archive: string; readonly scanner: ArchiveScanner } | undefined;
  #savedAtMs = Number.NEGATIVE_INFINITY;

  constructor(setup: RepositorySetup) {
    this.#setup = setup;
    this.#path = join(setup.context.dir, 'archive-index.json');
  }

  get problem(): Problem | undefined {
    return this.#current?.scanner.problem;
  }

  async scan(contents: Contents, options: ScanOptions): Promise<Catalog> {
    const scanner = await this.#scannerOf(contents);
    const catalog = await scanner.scan(archiveOf(await this.#setup.repository(), contents), contents, options);
    const saving = allEnded([this.#save(), this.#saveTimelines(catalog)]);
    await saving.catch((error: unknown) => logFailure(this.#setup.context.log, 'backup', error));
    return catalog;
  }

  async recheck(contents: Contents, directories: readonly string[], deadline: Deadline): Promise<void> {
    const scanner = await this.#scannerOf(contents);
    await scanner.recheck(archiveOf(await this.#setup.repository(), contents), directories, deadline);
  }

  /** Starts over if the file is unreadable, or describes another archive. */
  async #scannerOf({ systemId, archiveId }: Contents): Promise<ArchiveScanner> {
    const archive = `${this.#setup.id} ${systemId} ${archiveId}`;
    if (this.#current?.archive !== archive) {
      const saved = await FILE.read(this.#path).catch(() => undefined);
      this.#current = { archive, scanner: new ArchiveScanner(saved?.archive === archive ? saved.complete : []) };
    }
    return this.#current.scanner;
  }

  /** A promotion avoids these numbers. */
  async #saveTimelines({ archived }: Catalog): Promise<void> {
    const { context, member } = this.#setup;
    const timelines = [...archived.histories.keys()].map(timelineOf);
    await TIMELINES_FILE.write(join(context.dir, ARCHIVE_NOTES.timelines), { timelines }, member.runAs);
  }

  /** Leaves out the directories that lack segments, so that no outdated gap is reported after a restart. */
  async #save(): Promise<void> {
    const { context, member } = this.#setup;
    if (this.#current === undefined || context.clock.bootMs() - this.#savedAtMs < SAVE_EVERY_MS) return;
    this.#savedAtMs = context.clock.bootMs();
    const { archive, scanner } = this.#current;
    await FILE.write(this.#path, { archive, complete: scanner.complete }, member.runAs);
  }
}
