// A watch across all endpoints. After a broken connection it resumes on another endpoint from the last delivered change. If changes
// may have been lost or the endpoint hangs, the watch ends and its owner reads all keys again.
import { backOffMs } from '../core/model/back-off.ts';
import type { CancelTimer, Clock } from '../ports/clock.ts';
import type { Revision, Watch, WatchEvent, WatchSink } from '../ports/store.ts';
import { EndpointProbe, livenessCheck, freshnessCheck } from './endpoint-probe.ts';
import type { Gateway } from './gateway.ts';
import type { Rotation } from './rotation.ts';
import { revisionOf, type WatchMessage } from './watch-message.ts';
import { WatchStream } from './watch-stream.ts';

/** Consecutive broken streams before the watch ends. */
const BREAKS_PER_ENDPOINT = 2;
const BREAKS_MIN = 4;
const PAUSE_MS_FIRST = 20;
const PAUSE_MS_MAX = 500;
/** A stream that lasted this long, or delivered a change, resets the count of broken streams. */
const PROVEN_MS = 10_000;

export interface WatchStart {
  readonly prefix: string;
  readonly afterRevision: Revision;
}

export interface WatchTools {
  readonly rotation: Pick<Rotation, 'preferred' | 'moveFrom' | 'size'>;
  readonly clock: Clock;
  readonly probeEveryMs: number;
  readonly onClose: () => void;
}

export class EtcdWatch implements Watch {
  readonly #prefix: string;
  readonly #sink: WatchSink;
  readonly #tools: WatchTools;
  /** Advances only with delivered changes, because a header's revision may be ahead of changes that are still to come. */
  #deliveredRevision: Revision;
  #breaks = 0;
  #openedAtMs = 0;
  #gateway: Gateway | undefined;
  #stream: WatchStream | undefined;
  #probes: readonly EndpointProbe[] = [];
  #cancelPause: CancelTimer = () => undefined;
  #isOver = false;

  constructor(from: WatchStart, sink: WatchSink, tools: WatchTools) {
    this.#prefix = from.prefix;
    this.#deliveredRevision = from.afterRevision;
    this.#sink = sink;
    this.#tools = tools;
    this.#connect();
  }

  close(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#disconnect();
    this.#tools.onClose();
  }

  /** Moves to the preferred endpoint, without waiting for a probe of the old one to time out. */
  follow(): void {
    if (this.#isOver || this.#gateway === this.#tools.rotation.preferred) return;
    this.#disconnect();
    this.#connect();
  }

  #connect(): void {
    const { rotation, clock } = this.#tools;
    const gateway = rotation.preferred;
    const watch = { prefix: this.#prefix, startRevision: this.#deliveredRevision + 1 };
    this.#gateway = gateway;
    this.#openedAtMs = clock.bootMs();
    this.#stream = new WatchStream(gateway, clock, watch, (message) => this.#onMessage(gateway, message));
  }

  #disconnect(): void {
    this.#cancelPause();
    this.#stream?.close();
    for (const probe of this.#probes) probe.stop();
  }

  #onMessage(gateway: Gateway, message: WatchMessage): void {
    switch (message.kind) {
      case 'created':
        return this.#onCreated(gateway, message.header.revision);
      case 'events':
        gateway.currentAtMs = this.#tools.clock.bootMs();
        return this.#deliver(message.events, message.revision);
      case 'idle':
        return;
      case 'compacted':
        return this.#end('compacted', message.why);
      case 'broken':
        return this.#onBreak(gateway, message.why);
    }
  }

  #onCreated(gateway: Gateway, storeRevision: Revision): void {
    // The member lags, or etcd was restored from a backup. In that case the watch would wait silently for the old revision.
    if (storeRevision < this.#deliveredRevision) {
      return this.#onBreak(gateway, `${gateway.name}: at revision ${storeRevision}, before ${this.#deliveredRevision}`);
    }
    const { clock, probeEveryMs, rotation } = this.#tools;
    const onSilent = (why: string): void => {
      rotation.moveFrom(gateway);
      this.#end('silent', why);
    };
    // Schedule the first probe as if the endpoint had just answered.
    gateway.currentAtMs = clock.bootMs();
    this.#probes = [
      new EndpointProbe(gateway, livenessCheck(gateway), { clock, everyMs: probeEveryMs }, onSilent),
      new EndpointProbe(
        gateway,
        freshnessCheck(gateway, this.#prefix, clock),
        { clock, everyMs: 2 * probeEveryMs },
        onSilent,
      ),
    ];
  }

  #deliver(events: readonly WatchEvent[], revision: Revision): void {
    const fresh = events.filter((event) => revisionOf(event) > this.#deliveredRevision);
    if (fresh.length === 0) return;
    this.#deliveredRevision = revision;
    this.#breaks = 0;
    this.#sink.onEvents(fresh, revision);
  }

  #onBreak(gateway: Gateway, why: string): void {
    const { rotation, clock } = this.#tools;
    this.#disconnect();
    rotation.moveFrom(gateway);
    if (clock.bootMs() - this.#openedAtMs >= PROVEN_MS) this.#breaks = 0;
    this.#breaks += 1;
    if (this.#breaks >= Math.max(BREAKS_PER_ENDPOINT * rotation.size, BREAKS_MIN)) return this.#end('broken', why);
    const pauseMs = backOffMs(this.#breaks, PAUSE_MS_FIRST, PAUSE_MS_MAX);
    this.#cancelPause = clock.after(pauseMs, () => this.#connect());
  }

  #end(reason: 'compacted' | 'silent' | 'broken', why: string): void {
    if (this.#isOver) return;
    this.close();
    this.#sink.onEnd(reason, why);
  }
}
