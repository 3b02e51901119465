import { describe, expect, test } from 'vitest';
import { pause } from '../../../src/ctl/commands/pause/pause.ts';
import { aSession, BATMAN, type FakeSession, type Scenario, failure } from './a-session.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';

const OPTIONS = { cluster: 'batman' };
const DONE = { kind: 'answered', status: 200, body: '{}' } as const;

function session(more: Partial<Scenario> = {}, keys: Readonly<Record<string, string>> = {}): FakeSession {
  return aSession({ clusters: { batman: { ...BATMAN, ...keys } }, api: () => DONE, ...more });
}

describe('pause', () => {
  test('patches the configuration through the leader', async () => {
    const one = session();
    expect(await pause('pause', OPTIONS, one)).toBe(0);
    expect(one.calls).toHaveLength(1);
    expect(one.calls[0]).toMatchObject({ method: 'PATCH', body: { pause: true } });
    expect(one.calls[0]?.url).toMatch(/\/config$/);
    expect(one.terminal.text).toBe('Success: cluster management is paused');
  });

  test('tries the next member if one is unreachable', async () => {
    const one = session({
      api: ({ url }) => (url.includes(':8008') ? { kind: 'unreachable', why: 'refused' } : DONE),
    });
    await pause('pause', OPTIONS, one);
    const silent = session({ api: () => ({ kind: 'unreachable', why: 'refused' }) });
    await expect(pause('pause', OPTIONS, silent)).rejects.toThrow('Can not find accessible cluster member');
    expect(silent.calls.length).toBeGreaterThan(1);
    const late = session({ api: () => ({ kind: 'late', why: 'no answer within 10 seconds' }) });
    await expect(pause('pause', OPTIONS, late)).rejects.toMatchObject(failure(CTL_ERRORS.requestUnconfirmed));
  });

  test('prints a refusal from the REST API', async () => {
    const one = session({ api: () => ({ kind: 'answered', status: 503, body: 'no' }), isStrict: true });
    expect(await pause('pause', OPTIONS, one)).toBe(1);
    expect(one.terminal.text).toBe('Failed: pause cluster management status code=503, (no)');
  });

  test.each([
    ['pause', '{"pause":true}', 'Cluster is already paused'],
    ['resume', '{"loop_wait":10}', 'Cluster is not paused'],
  ] as const)('patronictl %s fails if the cluster is already in that state', async (action, config, text) => {
    const one = session({}, { config });
    await expect(pause(action, OPTIONS, one)).rejects.toThrow(text);
    expect(one.calls).toEqual([]);
  });

  test('resume removes the pause setting', async () => {
    const one = session({}, { config: '{"pause":true}' });
    await pause('resume', OPTIONS, one);
    expect(one.calls[0]).toMatchObject({ body: { pause: null } });
    expect(one.terminal.text).toBe('Success: cluster management is resumed');
  });

  test('--wait polls the member keys and names the members that have not seen the change', async () => {
    const one = session({}, { config: '{"loop_wait":3}' });
    expect(await pause('pause', { ...OPTIONS, wait: true }, one)).toBe(1);
    const [first, last] = one.terminal.outLines;
    expect(first).toBe("'pause' request sent, waiting until it is recognized by all nodes");
    expect(last).toMatch(/^\S+(, \S+)* members didn't recognized pause state after 4 seconds$/);
    const unknown = session({ etcdDownFrom: 2 }, { config: '{"loop_wait":3}' });
    expect(await pause('pause', { ...OPTIONS, wait: true }, unknown)).toBe(1);
    expect(unknown.terminal.outLines.at(-1)).toContain('etcd is unreachable after 4 seconds');
    const seen = session({}, { config: '{"pause":true}' });
    expect(await pause('resume', { ...OPTIONS, wait: true }, seen)).toBe(0);
  });
});
