import type { LocalFitness } from '../core/model/fitness.ts';
import type { JobKind } from '../core/model/job.ts';
import type { LocalPostgres } from '../core/model/local-postgres.ts';
import { known } from '../core/model/seen.ts';
import type { Disks } from './observe/storage/disks.ts';
import type { PostgresOptions } from './access/base/options.ts';
import { CompatibilityWatch } from './observe/fitness/compatibility-watch.ts';
import { DamageWatch } from './observe/fitness/damage-watch.ts';
import { LoginWatch } from './observe/fitness/login-watch.ts';
import { ReloadWatch } from './observe/fitness/reload-watch.ts';
import { TablespaceProbe } from './observe/fitness/tablespace-probe.ts';
import { UpdateMarkerWatch } from './observe/fitness/update-marker.ts';
import { VolumeWatch } from './observe/fitness/volume-watch.ts';
import type { Installation } from './access/programs/installation.ts';
import { CollationProtection } from './jobs/collations/collation-protection.ts';
import type { ConfigurationFiles } from './access/conf/configuration-files.ts';
import { reload } from './jobs/server/reload.ts';

/** The background checks of whether this member could serve as the primary. */
export class FitnessChecks {
  readonly volumes: VolumeWatch;
  readonly logins: LoginWatch;
  readonly collations: CollationProtection;
  readonly reloads: ReloadWatch;
  readonly #compatibility: CompatibilityWatch;
  readonly #tablespaces: TablespaceProbe;
  readonly #damage: DamageWatch;
  readonly #update: UpdateMarkerWatch;
  readonly #isMonitored: boolean;

  constructor(options: PostgresOptions, disks: Disks, installation: Installation, notify: (what: string) => void) {
    const onChange = (): void => notify('a fitness check has a result');
    this.volumes = new VolumeWatch(options, () => installation.known?.dir, onChange);
    this.logins = new LoginWatch(options, onChange);
    this.reloads = new ReloadWatch(options, reload, onChange);
    this.#compatibility = new CompatibilityWatch(options, onChange);
    this.collations = new CollationProtection(options, this.#compatibility, onChange);
    this.#tablespaces = new TablespaceProbe(options.clock, (path) => disks.write(path));
    this.#damage = new DamageWatch(options, onChange);
    this.#update = new UpdateMarkerWatch(onChange);
    this.#isMonitored = options.diskProgram !== undefined;
  }

  /** Starts the checks that are due, and returns the latest results without waiting. */
  consider(
    observed: Pick<LocalPostgres, 'data' | 'postmaster' | 'sql'>,
    job: JobKind | undefined,
    files: ConfigurationFiles,
  ): LocalFitness {
    // Applications must not wait for the checkpoint after a promotion.
    const isIdle = job === undefined || (job === 'checkpoint' && (files.isClosed || this.collations.hasNewLibrary));
    if (this.#isMonitored && observed.postmaster && known(observed.sql))
      this.collations.noteServer(observed.postmaster);
    if (this.#isMonitored && isIdle) this.#start(observed, files);
    // Also during a job, which may be waiting for a reload.
    if (this.#isMonitored) this.reloads.consider(observed.postmaster, observed.sql.kind === 'seen');
    return {
      missingVolumes: this.volumes.missing,
      isCheckingVolumes: this.volumes.isChecking,
      ...this.collations.report([
        ...this.#compatibility.concerns,
        ...this.#tablespaces.concerns,
        ...this.#damage.concerns,
        ...this.reloads.concerns,
        ...this.#update.consider(observed.postmaster?.pid),
      ]),
      refusedLogins: this.logins.refused,
    };
  }

  #start(
    { data, postmaster, sql }: Pick<LocalPostgres, 'data' | 'postmaster' | 'sql'>,
    files: ConfigurationFiles,
  ): void {
    if (data.kind === 'cluster') this.#damage.consider();
    const status = known(sql);
    if (postmaster === undefined || status !== undefined) this.collations.noteRole(status?.kind === 'primary');
    if (postmaster === undefined) return this.volumes.consider(data.kind === 'cluster' ? 'stopped' : 'noCluster');
    this.volumes.consider('running');
    this.#tablespaces.consider(this.volumes.tablespaces);
    if (status === undefined) return;
    this.#compatibility.consider(postmaster);
    this.collations.consider(status, files.isClosed);
    if (status.kind === 'primary' && !this.collations.awaitsRestart) files.updateClosure(() => reload(postmaster));
  }
}
