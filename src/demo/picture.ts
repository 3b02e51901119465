// A snapshot of everything that the demo displays.
import type { MemberPicture } from './cluster-watch.ts';

export interface ShownEvent {
  /** Since the demo began. */
  readonly atMs: number;
  /** A member's name, `you` or `demo`. */
  readonly source: string;
  readonly text: string;
}

export interface WriterPicture {
  readonly writesTo: string | undefined;
  readonly acknowledged: number;
  readonly ratePerSecond: number;
  readonly presentOutageMs: number | undefined;
  readonly lastOutageMs: number | undefined;
  readonly lost: number | undefined;
  /** The failed statements of the writer that goes through PgBouncer, if there is one. */
  readonly proxyErrors?: number | undefined;
}

export interface DashboardLogin {
  readonly url: string;
  readonly user: string;
  readonly password: string;
}

export interface Picture {
  readonly sinceStartMs: number;
  /** The current phase, such as `starting etcd`. */
  readonly activity: string;
  readonly members: readonly MemberPicture[];
  /** The newest last. */
  readonly events: readonly ShownEvent[];
  /** Undefined until the cluster is ready. */
  readonly connection: string | undefined;
  /** Undefined unless the dashboard is running. */
  readonly dashboard: DashboardLogin | undefined;
  readonly writer: WriterPicture;
}
