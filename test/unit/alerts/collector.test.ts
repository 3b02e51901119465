import { expect, test } from 'vitest';
import { memberAt } from '../../../src/client/members/find.ts';
import { Collector } from '../../../src/features/alerts/collector.ts';
import { emptyStatus } from '../../../src/features/backup/report.ts';
import { sharedSettings } from '../../../src/features/health/shared-settings.ts';
import { verdictFor } from '../../support/alert-builders.ts';

const EMPTY = { repository: '/backups', stanza: 'c', encrypted: false, backups: [], restorable: [], gaps: [] };

/** A primary with an empty repository. Its disks and etcd cannot be read. */
function primary() {
  const world = { minute: 0, hasSection: true, isConfigured: true };
  const settings = sharedSettings(undefined);
  const status = () => ({ ...emptyStatus('a'), configured: world.isConfigured, listing: EMPTY });
  const collector = new Collector({
    name: 'a',
    member: { status: () => ({ isPrimary: true, leader: 'a' }) },
    clock: { bootMs: () => world.minute * 60_000, wallAt: () => '2024-01-01T00:00:00Z' },
    settings: () => settings,
    sources: () => ({ local: world.hasSection ? { kornak: { backup: { repository: '/backups' } } } : {}, shared: {} }),
    cluster: () => ({ view: { members: [memberAt('a', 'http://a/patroni')] } }),
    callApi: () =>
      Promise.resolve({ kind: 'answered', status: 200, feature: 'backup', body: JSON.stringify(status()) }),
    onStop: () => undefined,
  } as never);
  return async (now: Partial<typeof world>): Promise<readonly string[]> => {
    Object.assign(world, now);
    await collector.refresh(0);
    return verdictFor(collector.readings).findings.map(({ alert }) => alert);
  };
}

test.each(['hasSection', 'isConfigured'])(
  'the wait for a first backup starts again when backups are turned back on (%s)',
  async (setting) => {
    const alertsAt = primary();
    expect(await alertsAt({ minute: 0 })).toEqual([]);
    expect(await alertsAt({ minute: 6 })).toEqual(['backup_too_old']);
    expect(await alertsAt({ minute: 7, [setting]: false })).toEqual([]);
    expect(await alertsAt({ minute: 8, [setting]: true })).toEqual([]);
    expect(await alertsAt({ minute: 14 })).toEqual(['backup_too_old']);
  },
);
