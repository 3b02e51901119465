// The scan of this member's repository. It is saved in the state directory, so that it continues after a restart.
import { join } from 'node:path';
import { z } from 'zod';
import { ARCHIVE_NOTES } from '../../../config/features/backup-commands.ts';
import { recordFromJson } from '../../../core/layout/fields.ts';
import type { Problem } from '../../../errors/problem.ts';
import { allEnded } from '../../../system/all-ended.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { readIfPresent, replaceFile, writeFileIfChanged } from '../../../system/write-file.ts';
import { logFailure } from '../../host/problem-of.ts';
import { timelineOf } from '../../repository/archive-index.ts';
import { ArchiveScanner, type ScanOptions } from '../../repository/archive-scanner.ts';
import type { Catalog, Contents } from '../../repository/coverage.ts';
import { archiveOf } from '../../repository/pgbackrest/archive.ts';
import type { Setup } from '../member/setup.ts';

const STRETCH = z.tuple([z.int(), z.int(), z.number(), z.number()]);
const SAVED = z.object({
  version: z.literal(1),
  archive: z.string(),
  complete: z.array(z.tuple([z.string(), z.array(STRETCH)])),
});
const SAVE_EVERY_MS = 300_000;

export class SavedScan {
  readonly #setup: Setup;
  readonly #path: string;
  #current: { readonly archive: string; readonly scanner: ArchiveScanner } | undefined;
  #savedAtMs = Number.NEGATIVE_INFINITY;

  constructor(setup: Setup) {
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
      const text = await readIfPresent(this.#path).catch(() => undefined);
      const saved = SAVED.safeParse(recordFromJson(text ?? '')).data;
      this.#current = { archive, scanner: new ArchiveScanner(saved?.archive === archive ? saved.complete : []) };
    }
    return this.#current.scanner;
  }

  /** A promotion avoids these numbers. The file is written even if it is unchanged, because its age counts. */
  async #saveTimelines({ archived }: Catalog): Promise<void> {
    const { context, member } = this.#setup;
    const text = JSON.stringify({ version: 1, timelines: [...archived.histories.keys()].map(timelineOf) });
    await replaceFile({ path: join(context.dir, ARCHIVE_NOTES.timelines), mode: 0o600, owner: member.runAs }, text);
  }

  /** Leaves out the directories that lack segments, so that no outdated gap is reported after a restart. */
  async #save(): Promise<void> {
    const { context, member } = this.#setup;
    if (this.#current === undefined || context.clock.bootMs() - this.#savedAtMs < SAVE_EVERY_MS) return;
    this.#savedAtMs = context.clock.bootMs();
    const { archive, scanner } = this.#current;
    const text = JSON.stringify({ version: 1, archive, complete: scanner.complete });
    await writeFileIfChanged({ path: this.#path, mode: 0o600, owner: member.runAs }, text);
  }
}
