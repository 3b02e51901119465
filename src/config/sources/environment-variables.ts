// The environment variables that set keys of a member's file, by their name after the prefix.
import type { Path } from '../finding.ts';
import { type CatalogEntry, LOCAL_CATALOG } from '../settings/catalog.ts';

/** How a variable's text is parsed. format: text if it contains an attribute such as %(message)s, else a list. */
export type VariableKind = 'text' | 'number' | 'flag' | 'list' | 'map' | 'format';

export interface Variable {
  readonly path: Path;
  readonly kind: VariableKind;
}

const KINDS = {
  text: 'text',
  duration: 'text',
  integer: 'number',
  boolean: 'flag',
  lines: 'list',
  list: 'list',
  map: 'map',
} as const;

function kindOf({ types: [first = 'text', second] }: CatalogEntry): VariableKind {
  return first === 'text' && second === 'list' ? 'format' : KINDS[first];
}

export const VARIABLES: Readonly<Record<string, Variable>> = Object.fromEntries(
  LOCAL_CATALOG.flatMap((entry) =>
    [entry.env ?? []].flat().map((name) => [name, { path: entry.path, kind: kindOf(entry) }]),
  ),
);

/** As in Patroni, any of these variables creates its section, which is then refused. A user name or password alone does not. */
const OTHER_SECTION = /^(CONSUL|ETCD|EXHIBITOR|KUBERNETES|RAFT|ZOOKEEPER|CITUS)_([A-Z_]+)$/;
/** The suffixes that Patroni reads. Others, such as those of Kubernetes service links, do not create a section. */
const OTHER_KEYS = new Set(
  `HOST HOSTS PORT USE_PROXIES PROTOCOL SRV SRV_SUFFIX URL PROXY CACERT CERT KEY VERIFY TOKEN CHECKS DC CONSISTENCY REGISTER_SERVICE
  SERVICE_CHECK_INTERVAL SERVICE_CHECK_TLS_SERVER_NAME SERVICE_TAGS NAMESPACE CONTEXT USE_ENDPOINTS SCOPE_LABEL ROLE_LABEL POD_IP PORTS
  LABELS BYPASS_API_SERVICE RETRIABLE_HTTP_CODES KEY_PASSWORD USE_SSL SET_ACLS GROUP DATABASE DATABASES LEADER_LABEL_VALUE FOLLOWER_LABEL_VALUE
  STANDBY_LEADER_LABEL_VALUE TMP_ROLE_LABEL AUTH_DATA BOOTSTRAP_LABELS DATA_DIR SELF_ADDR PARTNER_ADDRS BIND_ADDR`.split(
    /\s+/,
  ),
);

/** Looks up a variable by its name after the prefix. */
export function variableNamed(suffix: string): Variable | undefined {
  if (Object.hasOwn(VARIABLES, suffix)) return VARIABLES[suffix];
  const [, section, key] = OTHER_SECTION.exec(suffix) ?? [];
  if (section === undefined || key === undefined || !OTHER_KEYS.has(key)) return undefined;
  return { path: [section.toLowerCase(), key.toLowerCase()], kind: key === 'PORT' ? 'number' : 'text' };
}
