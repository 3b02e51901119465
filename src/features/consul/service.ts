// The Consul service of a member. Its name, id and tags are those that Patroni registers, so existing DNS names keep working.
import { withPath } from '../../api/client.ts';
import { addressOf } from '../../api/status/cluster-document.ts';
import type { FeatureSettings } from '../../config/features/index.ts';
import type { MemberStatus } from '../../core/model/feature-messages.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';

export interface ServiceMember extends Pick<MemberStatus, 'role' | 'state'> {
  readonly scope: string;
  readonly apiUrl: string;
  readonly connUrl: string;
}

export type Service = JsonRecord & { readonly Check: JsonRecord & { readonly HTTP: string } };

const NAME_LENGTH_MAX = 230;
/** The first tag is also the path of the health check. */
const ROLE_TAGS: Readonly<Record<string, readonly string[]>> = {
  primary: ['primary', 'master'],
  replica: ['replica'],
  standby_leader: ['standby-leader'],
};

function serviceName(scope: string): string {
  return scope
    .toLowerCase()
    .replaceAll(/[. _]/g, '-')
    .replaceAll(/[^a-z0-9-]/gu, (character) => `u${String(character.codePointAt(0)).padStart(4, '0')}`)
    .slice(0, NAME_LENGTH_MAX);
}

/** While the role or state is changing, the service is left as it is. Its health check keeps a wrong role out of DNS. */
export function wantedService(
  { scope, role, state, apiUrl, connUrl }: ServiceMember,
  settings: FeatureSettings['consul'],
): Service | 'none' | 'unchanged' {
  if (!settings.registers || state === 'stopped') return 'none';
  const tags = ROLE_TAGS[role];
  if (tags === undefined || state !== 'running') return 'unchanged';
  const { host, port } = addressOf(connUrl);
  return {
    Name: serviceName(scope),
    Address: host,
    Port: port,
    Tags: [...(settings.tags ?? []), ...tags],
    Check: {
      HTTP: withPath(apiUrl, `/${tags[0]}`) ?? apiUrl,
      Interval: settings.checkInterval,
      TLSServerName: settings.checkServerName,
      DeregisterCriticalServiceAfter: '5m',
    },
  };
}
