import type { Disk } from './disk.ts';

/**
 * Reloads that a mistake in a file has voided. Each process reads the files for itself, and an idle session does that only
 * with its next query. If the file is corrected in between, the session shows settings that no other process has.
 */
export class VoidReloads {
  private readonly disk: Disk;
  private isSessionSignalled = false;
  private namesOfSession: string | undefined;

  constructor(disk: Disk) {
    this.disk = disk;
  }

  /** Notes a reload, and returns whether it takes effect. */
  signal(): boolean {
    this.isSessionSignalled = this.disk.hasConfigMistake === true;
    if (!this.isSessionSignalled) this.namesOfSession = undefined;
    return !this.isSessionSignalled;
  }

  /** The `synchronous_standby_names` that the next query of the agent's session shows. */
  shownNames(inEffect: string): string {
    if (this.isSessionSignalled && this.disk.hasConfigMistake !== true)
      this.namesOfSession = this.disk.files?.settings.syncNames ?? '';
    this.isSessionSignalled = false;
    return this.namesOfSession ?? inEffect;
  }
}
