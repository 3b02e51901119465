// Watches two etcd members at once, and delivers each change from whichever reports it first. A watch on a host that has lost power
// stays silent until a probe fails, which takes longer than the failover that it should report.
import type { Revision, WatchEvent, WatchSink } from '../ports/store.ts';
import { EtcdWatch, type WatchStart, type WatchTools } from './etcd-watch.ts';
import type { Rotation } from './rotation.ts';
import { revisionOf } from './watch-message.ts';

type PairTools = WatchTools & { readonly rotation: Rotation };

export class PairedWatch {
  readonly #prefix: string;
  readonly #sink: WatchSink;
  readonly #tools: PairTools;
  readonly #main: EtcdWatch;
  /** Its end is not reported, because the main watch still delivers every change. */
  #spare: EtcdWatch | undefined;
  #spareDueMs = 0;
  #deliveredRevision: Revision;

  constructor(from: WatchStart, sink: WatchSink, tools: PairTools) {
    this.#prefix = from.prefix;
    this.#deliveredRevision = from.afterRevision;
    this.#sink = sink;
    this.#tools = tools;
    const onClose = (): void => {
      this.#spare?.close();
      tools.onClose();
    };
    this.#main = new EtcdWatch(
      from,
      { onEvents: this.#deliver, onEnd: (reason, why) => sink.onEnd(reason, why) },
      { ...tools, onClose },
    );
    this.follow();
  }

  close(): void {
    this.#main.close();
  }

  /** Keeps the two watches on the preferred endpoint and a second one. */
  follow(): void {
    this.#main.follow();
    this.#spare?.follow();
    const { rotation, clock } = this.#tools;
    if (rotation.size > 1 && clock.bootMs() >= this.#spareDueMs) this.#spare ??= this.#openSpare();
  }

  #openSpare(): EtcdWatch {
    const { rotation, clock, probeEveryMs } = this.#tools;
    const second = {
      get preferred() {
        return rotation.second;
      },
      size: 1,
      moveFrom: () => undefined,
    };
    const onClose = (): void => {
      this.#spare = undefined;
      this.#spareDueMs = clock.bootMs() + probeEveryMs;
    };
    return new EtcdWatch(
      { prefix: this.#prefix, afterRevision: this.#deliveredRevision },
      { onEvents: this.#deliver, onEnd: () => undefined },
      { ...this.#tools, rotation: second, onClose },
    );
  }

  readonly #deliver = (events: readonly WatchEvent[], revision: Revision): void => {
    const fresh = events.filter((event) => revisionOf(event) > this.#deliveredRevision);
    if (fresh.length === 0) return;
    this.#deliveredRevision = revision;
    this.#sink.onEvents(fresh, revision);
  };
}
