// The top level of a member's file. To add a setting, add an entry to its section's table in this folder and run
// `npm run generate`. The entry's name becomes a field of that section in LocalConfig.
import { derivedLogin } from '../../system/derived-login.ts';
import { refuse, warn } from '../report.ts';
import { kind, type Place, section, type ValuesOf } from '../settings/declaration.ts';
import { parseText, text } from '../settings/kinds.ts';
import { BOOTSTRAP } from './bootstrap.ts';
import { CTL, ctlAccess } from './ctl.ts';
import { ETCD } from './etcd.ts';
import { KORNAK, type KornakConfig } from './kornak.ts';
import { LOG } from './log.ts';
import { POSTGRESQL } from './postgresql.ts';
import { RESTAPI, type RestapiConfig, threadSetting } from './restapi.ts';
import { TAGS } from './tags.ts';
import { WATCHDOG } from './watchdog.ts';

const SETTINGS = {
  scope: text({
    key: 'scope',
    env: 'SCOPE',
    isRequired: true,
    effect: 'agent restart',
    example: 'scope: my-cluster',
    description: 'Name of the cluster.',
  }),
  name: kind(
    { types: ['text'] },
    parseMemberName,
  )({
    key: 'name',
    env: 'NAME',
    isRequired: true,
    effect: 'agent restart',
    example: 'name: node-1',
    description: 'Name of this member. It must be unique in the cluster.',
  }),
  site: text({
    key: 'site',
    env: 'SITE',
    example: 'site: east',
    description: 'Rack, zone or data center of this member. Members with the same site are assumed to fail together.',
  }),
  namespace: text({
    key: 'namespace',
    env: 'NAMESPACE',
    default: 'service',
    effect: 'agent restart',
    description: "Prefix of the cluster's keys in etcd.",
  }),
  restapi: RESTAPI,
  etcd: ETCD,
  postgresql: POSTGRESQL,
  /** undefined: this member creates a cluster only on an operator's request. */
  bootstrap: BOOTSTRAP,
  tags: TAGS,
  ctl: CTL,
  log: LOG,
  watchdog: WATCHDOG,
  kornak: KORNAK,
};

type Values = ValuesOf<typeof SETTINGS>;

/** A member's file and environment, decoded and validated. */
export interface LocalConfig extends Omit<Values, 'namespace' | 'restapi'> {
  readonly restapi: RestapiConfig;
  /** The prefix of all of this cluster's keys in etcd: `/service/SCOPE/`. */
  readonly storePrefix: string;
  readonly kornak: KornakConfig;
}

export const MEMBER_FILE = section(SETTINGS, {
  ignored: {
    poolSize: threadSetting('thread_pool_size', 'THREAD_POOL_SIZE', ['text', 'integer']),
    stackSize: threadSetting('thread_stack_size', 'THREAD_STACK_SIZE', ['text', 'integer']),
  },
  finish: ({ namespace, restapi, ...values }): LocalConfig => ({
    ...values,
    storePrefix: `/${namespace}/${values.scope}/`.replaceAll(/\/+/g, '/'),
    ...apiAccess(restapi, values),
    kornak: { ...values.kornak, stateDir: values.kornak.stateDir ?? `${values.postgresql.dataDir}.kornak` },
  }),
})({ key: '', isRequired: true, description: 'The configuration of one member.' });

function apiAccess(
  { config, caFile }: Values['restapi'],
  { scope, postgresql, ctl }: Pick<Values, 'scope' | 'postgresql' | 'ctl'>,
): Pick<LocalConfig, 'restapi' | 'ctl'> {
  const derived = config.authentication === undefined ? derivedLogin(scope, postgresql) : undefined;
  // A template may leave the password in ctl empty, which must not open the API.
  const sent =
    config.authentication === undefined && ctl.authentication?.password.reveal() ? ctl.authentication : undefined;
  return {
    restapi: { ...config, defaultLogins: [derived, sent].filter((login) => login !== undefined) },
    ctl: ctlAccess(ctl, { authentication: config.authentication ?? derived, caFile }),
  };
}

/** Patroni's placeholder for a missing synchronous standby. */
const RESERVED_NAME = '__patroni_strict_sync_replica_placeholder__';

/** PostgreSQL truncates and rewrites other application names, and /sync separates names with commas. */
const SYNCHRONOUS_NAME = /^(?!\*$| |.* $|.*,)[ -~]{1,63}$/;
const NEVER_SYNCHRONOUS =
  'does not work with synchronous replication; use up to 63 ASCII characters, without commas or leading or trailing spaces, and not *';

function parseMemberName(value: unknown, { path, report }: Place): string {
  const name = parseText(value);
  if (name === RESERVED_NAME) refuse(report, 'invalidValue', { path, reason: 'is reserved' });
  // A member's name is the part of its etcd key after the last slash.
  if (/[/\p{C}]/u.test(name))
    refuse(report, 'invalidValue', { path, reason: 'must not contain a slash or a control character' });
  else if (!SYNCHRONOUS_NAME.test(name)) warn(report, 'doubtfulSetting', { path, reason: NEVER_SYNCHRONOUS });
  return name;
}
