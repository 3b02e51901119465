import { describe, expect, test } from 'vitest';
import type { ApiReply } from '../../../src/api/client.ts';
import { explainCandidates } from '../../../src/ctl/commands/explain/explain-candidates.ts';
import { flushSwitchover } from '../../../src/ctl/commands/flush/flush-switchover.ts';
import { recover } from '../../../src/ctl/commands/recover/recover.ts';
import { Refusal } from '../../../src/system/refusal.ts';
import { aSession, BATMAN, ETCD_DOWN, failure, readingOf } from './a-session.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';

const answered = (status: number, body: string): ApiReply => ({ kind: 'answered', status, body });
const { leader: _, ...WITHOUT_LEADER } = BATMAN;
const DOWN = {
  ...WITHOUT_LEADER,
  'kornak/reign': '{"name":"postgresql0","timeline":1}',
  'kornak/last': '{"name":"postgresql0","reign":9,"timeline":1,"lsn":67108960,"final":false}',
};

function document(member: string, lsn: number, more = ''): string {
  return (
    `{"member":"${member}","server":"standby","control":{"state":"in archive recovery","system_identifier":"7711251641445478941"},` +
    `"timeline":1,"lsn":${lsn},"exact":true,"was_primary":false,"why":"waiting for postgresql0"${more}}`
  );
}

describe('recover --plan', () => {
  const options = { cluster: 'batman', isPlan: true, isJson: false, urls: [] };

  test('shows the safe candidate, the evidence and the command to run', async () => {
    const session = aSession({
      clusters: { batman: DOWN },
      api: ({ url }) => answered(200, document(url.includes('38008') ? 'postgresql0' : 'postgresql1', 67108960)),
    });
    expect(await recover(options, session)).toBe(0);
    expect(session.terminal.text).toContain('Safe candidate: postgresql0');
    expect(session.terminal.text).toContain('kornakctl failover batman --candidate postgresql0 --force');
    expect(session.terminal.text).toContain('postgresql1: waiting for postgresql0');
  });

  test('without a safe candidate, shows the missing member and the possible data loss', async () => {
    const session = aSession({
      clusters: { batman: DOWN },
      api: ({ url }) =>
        url.includes('38008')
          ? { kind: 'unreachable', why: 'refused' }
          : answered(200, document('postgresql1', 67108000)),
    });
    expect(await recover(options, session)).toBe(1);
    expect(session.terminal.text).toContain('No safe candidate');
    expect(session.terminal.text).toContain('Missing: postgresql0.');
    expect(session.terminal.text).toContain('No data from postgresql0: refused');
    expect(session.terminal.text).toContain('Candidate with possible data loss: postgresql1');
    expect(session.terminal.text).toContain('960 bytes');
  });

  test('gives no command that would overwrite an absent member with an older copy', async () => {
    const { revision } = readingOf(DOWN).view.term;
    const last = JSON.stringify({ name: 'postgresql0', reign: revision, timeline: 1, lsn: 67108960, final: false });
    const planned = async (isJson: boolean): Promise<string> => {
      const session = aSession({
        clusters: { batman: { ...DOWN, 'kornak/last': last } },
        api: ({ url }) =>
          url.includes('38008')
            ? answered(200, document('postgresql0', 1000))
            : { kind: 'unreachable', why: 'refused' },
      });
      expect(await recover({ ...options, isJson }, session)).toBe(1);
      return session.terminal.text;
    };
    expect(JSON.parse(await planned(true))).toMatchObject({ missing: 'postgresql1', command: null });
    const text = await planned(false);
    expect(text).toMatch(/Bring back postgresql1[^]*gone for good.*--candidate postgresql0[^]*overwritten/);
    expect(text).not.toContain('run: kornakctl');
  });

  test('prints the plan as JSON', async () => {
    const session = aSession({
      clusters: { batman: DOWN },
      api: () => answered(200, document('postgresql1', 67108960)),
    });
    await recover({ ...options, isJson: true }, session);
    expect(JSON.parse(session.terminal.text)).toMatchObject({
      winner: null,
      missing: 'postgresql0',
      fallback: { name: 'postgresql1' },
      members: [{ name: 'postgresql1', lsn: 67108960 }],
    });
  });

  test('uses the --member-url addresses while etcd is unreachable', async () => {
    const session = aSession({ api: () => answered(200, document('postgresql0', 67108960, ',"was_primary":true')) });
    const silent = {
      ...session,
      dcs: { ...session.dcs, read: () => Promise.reject(new Refusal(ETCD_DOWN)) },
    };
    expect(await recover({ ...options, urls: ['http://127.0.0.1:38008'] }, silent)).toBe(1);
    expect(session.terminal.text).toContain(ETCD_DOWN.message);
    expect(session.terminal.text).toContain('Candidate with possible data loss: postgresql0');
    expect(session.terminal.text).not.toContain('kornakctl failover');
    expect(session.calls.map(({ url }) => url)).toEqual(['http://127.0.0.1:38008/kornak/recovery']);
  });

  test('suggests no command if a primary is running', async () => {
    const session = aSession({
      clusters: { batman: BATMAN },
      api: () => answered(200, document('postgresql0', 67108960).replace('standby', 'primary')),
    });
    expect(await recover(options, session)).toBe(0);
    expect(session.terminal.text).toContain('There is no command to run.');
  });

  test('ignores a member of the same name in another cluster', async () => {
    const session = aSession({
      clusters: { batman: DOWN },
      api: () => answered(200, document('postgresql0', 67108960, ',"scope":"robin"')),
    });
    expect(await recover(options, session)).toBe(1);
    expect(session.terminal.text).toContain('it is a member of cluster robin');
  });

  test('requires --plan', async () => {
    await expect(recover({ ...options, isPlan: false }, aSession({}))).rejects.toMatchObject(
      failure(CTL_ERRORS.planRequired),
    );
  });
});

describe('explain --candidates', () => {
  const status = '{"state":"running","role":"replica","timeline":1,"xlog":{"received_location":67108960}}';

  test('ranks the candidates by their reported positions', async () => {
    const session = aSession({ clusters: { batman: BATMAN }, api: () => answered(200, status) });
    expect(await explainCandidates({ cluster: 'batman', isJson: true }, session)).toBe(0);
    expect(JSON.parse(session.terminal.text)).toMatchObject({
      leader: 'postgresql0',
      candidates: [{ name: 'postgresql1', rank: 1, source: 'probe', lsn: 67108960, behind: 0, bars: [] }],
    });
  });

  test('shows why a member is not eligible', async () => {
    const tagged = {
      ...BATMAN,
      'members/postgresql1': (BATMAN['members/postgresql1'] ?? '').replace('{', '{"tags":{"failover_priority":0},'),
    };
    const session = aSession({ clusters: { batman: tagged } });
    await explainCandidates({ cluster: 'batman', isJson: false }, session);
    expect(session.terminal.text).toMatch(
      /\| - {4}\| postgresql1 .*its failover_priority is 0; does not answer: refused/,
    );
  });
});

describe('flush switchover', () => {
  const SCHEDULED = { ...BATMAN, failover: '{"leader":"postgresql0","scheduled_at":"2030-01-01T00:00:00+00:00"}' };

  test('sends the request to the leader', async () => {
    const session = aSession({
      clusters: { batman: SCHEDULED },
      api: () => answered(200, 'scheduled switchover deleted'),
    });
    expect(await flushSwitchover('batman', session)).toBe(0);
    expect(session.terminal.outLines).toEqual(['Success: scheduled switchover deleted']);
    expect(session.calls).toMatchObject([{ method: 'DELETE', url: 'http://127.0.0.1:38008/switchover' }]);
  });

  test('falls back to the other members, then to etcd', async () => {
    const session = aSession({ clusters: { batman: SCHEDULED } });
    expect(await flushSwitchover('batman', session)).toBe(0);
    expect(session.calls).toHaveLength(2);
    expect(session.terminal.text).toContain('Could not find any accessible member of cluster batman');
    expect(session.written).toMatchObject([{ cluster: 'batman', request: undefined }]);
  });

  test('prints a refusal from the REST API', async () => {
    const session = aSession({
      clusters: { batman: SCHEDULED },
      api: () => answered(404, 'no switchover is scheduled'),
    });
    expect(await flushSwitchover('batman', session)).toBe(0);
    expect(session.terminal.outLines).toEqual(['Failed: no switchover is scheduled']);
  });

  test('does nothing if no switchover is scheduled', async () => {
    const session = aSession({ clusters: { batman: BATMAN } });
    expect(await flushSwitchover('batman', session)).toBe(0);
    expect(session.terminal.outLines).toEqual(['No pending scheduled switchover']);
  });
});
