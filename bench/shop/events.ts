// What happens to the shop's cluster. Clients enter at the machine to which it happens.
import { setTimeout as sleep } from 'node:timers/promises';
import type { InstalledCluster } from '../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../lab/installed/node.ts';
import { BETWEEN_ZONES, DISTANT_AND_LOSSY } from '../../lab/network/slow-switch.ts';
import { CRASHES } from '../crash/once.ts';

export const TOLERATED_PAUSE_SECONDS = 5;

/** As `GET /cluster` names them. */
type Role = 'leader' | 'sync_standby' | 'replica';

export interface Scene {
  readonly cluster: InstalledCluster;
  readonly victim: InstalledNode;
  readonly standby: InstalledNode;
  readonly lossySeconds: number;
}

export interface ShopEvent {
  readonly id: string;
  readonly title: string;
  readonly kind: 'power' | 'stop' | 'pause' | 'tolerated-pause' | 'network';
  readonly victim: Role;
  /** An event that kills PostgreSQL alone returns the time of that, as Date.now() counts it. */
  readonly cause: (scene: Scene) => Promise<number | void>;
}

const MACHINES: readonly { readonly id: string; readonly title: string; readonly victim: Role }[] = [
  { id: 'primary', title: 'The primary', victim: 'leader' },
  { id: 'standby', title: 'The synchronous standby', victim: 'sync_standby' },
  { id: 'replica', title: 'The other replica', victim: 'replica' },
];

function onEachMachine(kind: ShopEvent['kind'], what: string, cause: ShopEvent['cause']): readonly ShopEvent[] {
  return MACHINES.map(({ id, title, victim }) => ({
    id: `${kind}-${id}`,
    title: `${title} ${what}`,
    kind,
    victim,
    cause,
  }));
}

export const SHOP_EVENTS: readonly ShopEvent[] = [
  ...onEachMachine('power', 'loses power', ({ victim }) => victim.cut()),
  {
    id: 'postgres-killed',
    title: 'PostgreSQL is killed',
    kind: 'stop',
    victim: 'leader',
    cause: ({ victim }) => CRASHES['postmaster-killed'](victim),
  },
  {
    id: 'switchover',
    title: 'Switchover',
    kind: 'stop',
    victim: 'leader',
    async cause({ victim, standby }) {
      await victim.run(`kornakctl switchover --force --candidate ${standby.name}`);
    },
  },
  {
    id: 'pause-primary',
    title: 'The primary pauses for 2 s',
    kind: 'pause',
    victim: 'leader',
    cause: ({ cluster, victim }) => cluster.network.pause(victim.host, 2_000),
  },
  ...onEachMachine(
    'tolerated-pause',
    `pauses for ${TOLERATED_PAUSE_SECONDS} s, with the setting`,
    ({ cluster, victim }) => cluster.network.pause(victim.host, TOLERATED_PAUSE_SECONDS * 1_000),
  ),
  {
    id: 'tolerated-pause-application',
    title: `The application pauses for ${TOLERATED_PAUSE_SECONDS} s, with the setting`,
    kind: 'tolerated-pause',
    victim: 'leader',
    cause: ({ cluster }) => cluster.network.pause(cluster.app, TOLERATED_PAUSE_SECONDS * 1_000),
  },
  {
    id: 'lossy-network',
    title: '30 ms round trips with 1% loss',
    kind: 'network',
    victim: 'replica',
    async cause({ cluster, lossySeconds }) {
      cluster.network.setQuality(DISTANT_AND_LOSSY);
      await sleep(lossySeconds * 1_000);
      cluster.network.setQuality(BETWEEN_ZONES);
    },
  },
];

export const SHOP_EVENT_IDS: readonly string[] = SHOP_EVENTS.map(({ id }) => id);
