import { DYNAMIC_SETTINGS } from '../../core/settings/dynamic-settings.ts';
import { FEATURE_SETTINGS } from '../features/index.ts';
import { overrideOf, plainSection, type ValuesOf } from '../settings/declaration.ts';
import { duration, flag, oneOf, text } from '../settings/kinds.ts';

const SETTINGS = {
  leaderTtlMs: duration({ ...overrideOf(DYNAMIC_SETTINGS.leaderTtlMs), env: 'LEADER_TTL', effect: 'agent restart' }),
  healthTimeoutMs: duration({ ...overrideOf(DYNAMIC_SETTINGS.healthTimeoutMs), env: 'HEALTH_TIMEOUT' }),
  callbackTimeoutMs: duration({
    key: 'callback_timeout',
    env: 'CALLBACK_TIMEOUT',
    default: 300,
    min: 0.1,
    description: 'Time that a callback may run before it is killed.',
  }),
  hookTimeoutMs: duration({
    key: 'hook_timeout',
    env: 'HOOK_TIMEOUT',
    default: 30,
    min: 0.1,
    // The other members would give up on a leader that waits longer.
    max: 60,
    description: 'Time that pre_promote and before_stop may run before they are killed, at most 60.',
  }),
  divergence: oneOf('keep', 'hold')({ ...overrideOf(DYNAMIC_SETTINGS.divergence), env: 'DIVERGENCE' }),
  lastLeaderWaitMs: duration({ ...overrideOf(DYNAMIC_SETTINGS.lastLeaderWaitMs), env: 'LAST_LEADER_WAIT' }),
  standbyApplicationName: oneOf(
    'scoped',
    'member',
  )({
    ...overrideOf(DYNAMIC_SETTINGS.standbyApplicationName),
    env: 'STANDBY_APPLICATION_NAME',
  }),
  isSynchronousByDefault: flag({
    key: 'synchronous_by_default',
    env: 'SYNCHRONOUS_BY_DEFAULT',
    default: true,
    effect: 'new cluster',
    description:
      'Create a new cluster in synchronous mode, unless this file sets synchronous_mode or synchronous_standby_names. With false it is asynchronous, as in Patroni, and a failover can lose commits.',
  }),
  stateDir: text({
    key: 'state_dir',
    env: 'STATE_DIR',
    effect: 'agent restart',
    description: "Directory for this agent's own files. The default is data_dir with .kornak appended.",
  }),
  triesSettings: flag({
    key: 'try_settings',
    env: 'TRY_SETTINGS',
    default: true,
    description: 'Test changed PostgreSQL settings, and reject those with which PostgreSQL would not start.',
  }),
  verifiesPeers: flag({
    key: 'verify_peers',
    env: 'VERIFY_PEERS',
    default: false,
    description: "Verify the CA and the host name in the certificates of other members' REST APIs.",
  }),
  movesEtcdLeader: flag({
    key: 'move_etcd_leader',
    env: 'MOVE_ETCD_LEADER',
    default: false,
    description:
      "Keep etcd's leader off the primary's machine. Only for an etcd that serves this cluster alone, and whose members are named like the cluster's.",
  }),
  requiresMigration: flag({
    key: 'require_migration',
    env: 'REQUIRE_MIGRATION',
    default: false,
    description: 'Take over from Patroni only after "kornakctl migrate start". "migrate config" sets this.',
  }),
  ...FEATURE_SETTINGS,
};

export interface KornakConfig extends ValuesOf<typeof SETTINGS> {
  readonly stateDir: string;
}

export const KORNAK = plainSection(SETTINGS)({
  key: 'kornak',
  default: {},
  description: "Kornak's own settings. Patroni ignores them.",
});
