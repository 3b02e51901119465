// Keeps this member's reserves at their size, and releases them on request.
import { rm } from 'node:fs/promises';
import { isClusterHealthy } from '../../client/members/roles.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { sizeText } from '../../core/model/units.ts';
import { integerFromText } from '../../core/settings/quantity.ts';
import { DISK_ERRORS } from '../../errors/features/disk.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { allEnded } from '../../system/all-ended.ts';
import { type Deadline, deadlineIn } from '../../system/deadline.ts';
import { volumeOf } from '../../system/disk-space.ts';
import { OneAtATime } from '../../system/one-at-a-time.ts';
import type { FeatureContext, LocalMember } from '../feature.ts';
import type { Release } from './api.ts';
import { readReserve, releaseReserves, resizeReserve } from './reserve-file.ts';
import { type ReservePlace, reservePlaces } from './reserve-places.ts';
import { nextReserveBytes, type ReserveSituation } from './reserve-plan.ts';

const CHANGE_MS = 20_000;

export class Reserves {
  readonly #context: FeatureContext<'disk'>;
  readonly #member: LocalMember;
  readonly #changes = new OneAtATime();
  #isTended = false;

  constructor(context: FeatureContext<'disk'>, member: LocalMember) {
    this.#context = context;
    this.#member = member;
  }

  /** False until the reserves have been looked at once. */
  get isTended(): boolean {
    return this.#isTended;
  }

  /** Does nothing without etcd, when the settings may be incomplete, or without PostgreSQL, when its directories may be. */
  async tend(): Promise<void> {
    const { view, isCurrent } = this.#context.cluster();
    if (view === undefined || !isCurrent || this.#member.status()?.state !== 'running') return;
    if (!this.#context.isConfigured()) return;
    this.#isTended = true;
    const isBusy = this.#context.operations.list().some(({ state }) => state === 'running');
    const cluster = {
      isSettled: isClusterHealthy(view) && !isBusy,
      maxWalBytes: (integerFromText(view.config.value?.parameters['max_wal_size'], 'MB') ?? 0) * 2 ** 20,
    };
    await this.#changes.run(
      async () => allEnded((await reservePlaces(this.#member)).map((place) => this.#tendOne(place, cluster))),
      this.#deadline(),
    );
  }

  async release(isDryRun: boolean): Promise<Release> {
    const { name: member } = this.#context;
    const release = (await this.#changes.run(() => releaseReserves(this.#member, isDryRun), this.#deadline()))?.value;
    if (release === undefined)
      throw new KornakError(DISK_ERRORS.notReleased({ member, detail: 'a disk does not answer' }));
    const bytes = release.reserves.reduce((sum, each) => sum + each.bytes, 0);
    const text = `${member} has released its reserve of ${sizeText(bytes)}`;
    if (!isDryRun && bytes > 0) this.#context.publish({ kind: 'reserve.released', text, evidence: { bytes } });
    return release;
  }

  async #tendOne(
    { path, use }: ReservePlace,
    cluster: Pick<ReserveSituation, 'isSettled' | 'maxWalBytes'>,
  ): Promise<void> {
    const file = await readReserve(path);
    if (file === undefined && use === 'none') return;
    const setting = this.#context.settings().reserve;
    const volume = await volumeOf(path);
    const bytes = nextReserveBytes({ setting, use, volume, file, ...cluster, nowMs: Date.now() });
    if (bytes === undefined) return;
    const work = { runAs: this.#member.runAs, deadline: this.#deadline() };
    await (bytes === 0 ? rm(path) : resizeReserve(path, bytes, work)).catch((error: unknown) => {
      throw new KornakError(DISK_ERRORS.notReserved({ path, detail: reasonOf(error) }));
    });
    const text = `${this.#context.name} keeps a reserve in ${path} again`;
    if (file?.bytes === 0 && bytes > 0) this.#context.publish({ kind: 'reserve.restored', text, evidence: { bytes } });
  }

  #deadline(): Deadline {
    return deadlineIn(this.#context.clock, CHANGE_MS, this.#context.signal);
  }
}
