// The alerts' ledger, and the probe's history.
import { describe, expect, test, vi } from 'vitest';
import { LedgerFile } from '../../../src/features/alerts/ledger/ledger-file.ts';
import { type Ledger, mergeLedgers } from '../../../src/features/alerts/ledger/ledger.ts';
import { queueOf, withQueued } from '../../../src/features/alerts/ledger/queue.ts';
import { type Change, withChange } from '../../../src/features/alerts/ledger/transitions.ts';
import { availabilityOf } from '../../../src/features/dashboard/outages.ts';
import { shownAvailability } from '../../../src/features/dashboard/state/availability.ts';
import { isAlertName } from '../../../src/features/health/catalog.ts';
import { HISTORY } from '../../../src/features/probe/status.ts';
import { directoryWith, storedBy } from './stored.ts';

test.each(['0.8.0', '0.9.0', '0.10.0', '0.11.0', '0.12.0', '0.13.0'] as const)(
  'every alert of %s is still known, because the ledger drops the incidents of any other',
  (version) => {
    const names = storedBy(version).alertNames.split(' ');
    expect(names.filter((name) => !isAlertName(name))).toEqual([]);
  },
);

describe('stored by 0.4.0', () => {
  const stored = storedBy('0.4.0');

  test("the probe's outages and gaps", () => {
    const status = { prober: null, endpoints: [], history: HISTORY.parse(JSON.parse(stored.probeHistory)) };
    const { history } = shownAvailability(status);
    expect(history?.outages).toMatchObject([{ planned: 'switchover' }]);
    expect(history && availabilityOf(history, [], history.since + 60_000)).toMatchObject({
      availableMs: 37_000,
      downMs: 3_000,
      unknownMs: 20_000,
    });
  });
});

describe('stored by 0.8.0', () => {
  const stored = storedBy('0.8.0');
  const WRITTEN_MS = Date.parse('2027-01-01T12:00:00Z');

  async function storedLedger(): Promise<Ledger> {
    const file = new LedgerFile(await directoryWith(stored.files), { log: vi.fn() });
    await file.load();
    return file.ledger;
  }

  test('the ledger keeps its incidents, silences, members and reminders', async () => {
    expect(await storedLedger()).toEqual(JSON.parse(stored.files['ledger.json']));
  });

  test('a delivered failover is not sent again when a newer member dates it earlier', async () => {
    const old = await storedLedger();
    const subject = { alert: 'failover', member: '', event: '7/2', eventMs: WRITTEN_MS - 3_000, summary: 'failover' };
    const own = withChange(
      { ...old, incidents: [] },
      { kind: 'fire', subject } as unknown as Change,
      'shop',
      WRITTEN_MS,
    );
    const merged = withQueued(mergeLedgers(own, old), [{ id: 'chat', minSeverity: 'warning' }], WRITTEN_MS);
    expect(merged.incidents).toHaveLength(2);
    expect(queueOf(merged, 'chat', WRITTEN_MS)).toMatchObject([{ incident: { alert: 'member_down' } }]);
  });
});
