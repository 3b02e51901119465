// Paces the background work that reacts to the cluster's keys and the member's state. It runs often only while those change.
import type { LocalMember } from '../feature.ts';
import type { BackupContext } from './member/repository-setup.ts';

const QUICK_MS = 500;
const CALM_MS = 2_000;

type Work = () => void | Promise<void>;

export class QuickWork {
  readonly #context: BackupContext;
  readonly #member: LocalMember;
  readonly #all: ReturnType<BackupContext['repeat']>[] = [];

  constructor(context: BackupContext, member: LocalMember) {
    this.#context = context;
    this.#member = member;
    context.onChange(() => this.hurry());
  }

  add(work: Work): void {
    const repeated = this.#context.repeat(CALM_MS, () => {
      if (this.#expectsFiles()) repeated.hurry(QUICK_MS);
      return work();
    });
    this.#all.push(repeated);
  }

  hurry(): void {
    for (const work of this.#all) work.hurry(QUICK_MS);
  }

  /** The agent's request for a clone and its marker of a standby cluster are files, which cause no change. */
  #expectsFiles(): boolean {
    const isStandbyCluster = this.#context.cluster().view?.config.value?.standbyCluster !== undefined;
    return isStandbyCluster || this.#member.status()?.state !== 'running';
  }
}
