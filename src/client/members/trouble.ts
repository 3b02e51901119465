// A member's fitness in the `Trouble` column of `kornakctl list`.
import type { MemberData } from '../../core/model/cluster.ts';
import type { Concern, RefusedLogin } from '../../core/model/fitness.ts';

const UNFIT = {
  hung: 'hung',
  stalled: 'disk stalled',
  readOnly: 'disk read-only',
  full: 'disk full',
  failing: 'disk failing',
} as const;

const CONCERNS: Readonly<Record<Concern['kind'], string>> = {
  volume: 'volume missing',
  sessions: 'new sessions fail',
  collation: 'collation differs',
  reindex: 'needs reindex',
  damage: 'damaged pages',
  library: 'library missing',
  restarted: 'shared memory was lost',
  tablespace: 'tablespace unhealthy',
  updating: 'being updated',
  files: 'files lost',
  machine: 'new sessions fail',
  reload: 'reloads ignored',
  watchdog: 'watchdog missing',
};

export function fitnessLabels({ kornak }: MemberData): readonly string[] {
  const { unfit, concerns = [], refusedLogins = [] } = kornak ?? {};
  const isExplained =
    unfit === 'failing' && concerns.some(({ kind }) => ['files', 'volume', 'sessions'].includes(kind));
  const isUpdating = concerns.some(({ kind }) => kind === 'updating');
  return [
    ...(unfit === undefined || isExplained ? [] : [UNFIT[unfit]]),
    ...concerns.filter(({ kind }) => !(isUpdating && kind === 'library')).map(({ kind }) => CONCERNS[kind]),
    ...refusedLogins.map((login) => loginLabel(login)),
  ];
}

function loginLabel({ purpose, server }: Pick<RefusedLogin, 'purpose' | 'server'>): string {
  return `${purpose} login refused by ${server}`;
}
