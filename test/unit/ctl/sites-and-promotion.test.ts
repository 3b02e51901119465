// What the commands and GET /cluster show of sites and of a promotion, as in Patroni 5.0.
import { describe, expect, test } from 'vitest';
import { clusterDocument } from '../../../src/api/status/cluster-document.ts';
import { wantedFrom } from '../../../src/api/switchover/switchover-request.ts';
import { factsOf, lockHolder } from '../../../src/client/planned-work/facts.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { BATMAN, member, readingOf, type Scenario, STREAMS } from './a-session.ts';
import { runCtl } from './run-ctl.ts';

const inSites = (...[first, ...others]: readonly string[]) => ({
  ...BATMAN,
  status: JSON.stringify({ optime: 1, current_site: first }),
  'members/postgresql0': member(35430, 'primary', `,"site":"${first}"`),
  ...Object.fromEntries(
    others.map((site, at) => [
      `members/postgresql${at + 1}`,
      member(35431 + at, 'replica', `${STREAMS},"site":"${site}"`),
    ]),
  ),
});
const THREE = inSites('east', 'east', 'west');

async function run(line: string, batman: Record<string, string>, scenario: Scenario = {}) {
  const api = () => ({ kind: 'answered', status: 412, body: 'refused' }) as const;
  const { code, session } = await runCtl(line.split(' '), { clusters: { batman }, isStrict: true, api, ...scenario });
  const { text, talkLines, questions } = session.terminal;
  const bodies = session.calls.filter(({ method }) => method === 'POST').map(({ body }) => body);
  return { code, text, errors: talkLines.join('\n'), questions, bodies };
}

describe('a leader that is being promoted', () => {
  const values = { ...BATMAN, 'members/postgresql0': member(35430, 'promoted') };

  test('is listed as promoted, without a lag, and still holds the lock for planned work', async () => {
    const { view } = readingOf(values);
    const [first] = clusterDocument(view, 'batman')['members'] as object[];
    expect(first).toMatchObject({ role: 'promoted', state: 'running' });
    expect(first).not.toHaveProperty('lag');
    expect((await run('list', values)).text).toMatch(/postgresql0 .* Promoted \| running/);
    expect(lockHolder(factsOf(view))?.name).toBe('postgresql0');
  });

  test.each([
    ['leader', 'port=35430'],
    ['primary', ''],
    ['standby-leader', ''],
    ['replica', 'port=35431'],
  ])('dsn --role %s prints "%s"', async (role, port) => {
    const { code, text } = await run(`dsn --role ${role}`, values);
    expect([code, text.split(' ').at(-1)]).toEqual([Number(port === ''), port]);
  });

  test('is a replica once it has lost the lock', async () => {
    expect((await run('list', { ...values, leader: 'postgresql1' })).text).toMatch(/postgresql0 .* Replica/);
  });
});

describe('list', () => {
  test('has a common site in its title, and no column for it', async () => {
    expect((await run('list', inSites('east', 'east'))).text).toMatch(/^\+ Site: east, Cluster: batman .*\n\| Member/);
    expect((await run('list -f tsv', inSites('east', 'east'))).text).toMatch(/^Cluster\tMember/);
  });

  test('has the column if one member lacks a site', async () => {
    const values = { ...inSites('east'), 'members/postgresql1': BATMAN['members/postgresql1'] ?? '' };
    expect((await run('list -f tsv', values)).text).toMatch(/^Cluster\tSite\tMember/);
  });

  test('--site keeps the column, and only the rows of that site', async () => {
    const { text } = await run('list --site west -f json', THREE);
    expect(JSON.parse(text)).toMatchObject([{ Site: 'west', Member: 'postgresql2' }]);
  });

  test.each([true, false])('--site names the sites if it is mistyped, and fails if strict: %s', async (isStrict) => {
    const { code, errors } = await run('list --site West', THREE, { isStrict });
    expect([code, errors]).toEqual([Number(isStrict), expect.stringContaining('east, west')]);
  });
});

describe('--site', () => {
  const MOVE = 'demoting current leader postgresql0 in site east and switching to site west? [y/N]: ';

  test('of a failover offers the members of that site, and is not sent', async () => {
    const { questions, bodies } = await run('failover --site west', THREE, { answers: ['postgresql2', 'y'] });
    expect(questions).toEqual([
      "Candidate ['postgresql2'] []: ",
      `Are you sure you want to perform failover in cluster batman, ${MOVE}`,
    ]);
    expect(bodies).toEqual([{ candidate: 'postgresql2' }]);
  });

  test.each([
    ['--site west --candidate postgresql2', [], CTL_ERRORS.candidateAndSite],
    ['--site west --force', [], CTL_ERRORS.candidateRequired],
    ['--site north', [], CTL_ERRORS.noSuchSite],
    ['--site west', ['postgresql1'], CTL_ERRORS.candidateOutsideSite],
  ])('failover %s is refused with the answers %j', async (flags, answers, { code }) => {
    const result = await run(`failover ${flags}`, THREE, { answers });
    expect(result).toMatchObject({ code: 1, errors: expect.stringContaining(code), bodies: [] });
  });

  test.each([
    ['kornakctl', false, ['y']],
    ['patronictl', true, ['', 'y']],
  ])('of a switchover is sent by %s, whose question names the change of site', async (_, isPatronictl, answers) => {
    const line = 'switchover --leader postgresql0 --scheduled now --site west --no-prepare';
    const { questions, bodies } = await run(line, THREE, { isPatronictl, answers });
    expect(questions).toHaveLength(answers.length);
    expect(questions.at(-1)).toBe(`Are you sure you want to perform switchover in cluster batman, ${MOVE}`);
    expect(bodies).toMatchObject([{ candidate: null, site: 'west' }]);
  });
});

test('the API ignores the site of a request that names a candidate', () => {
  const wanted = (more: object) =>
    wantedFrom('switchover', { leader: 'a', site: 'west', ...more }, { isPaused: false, wallMs: 0 });
  expect(wanted({ candidate: 'b' })).toMatchObject({ candidate: 'b', site: undefined });
  expect(wanted({ candidate: '' })).toMatchObject({ candidate: undefined, site: 'west' });
});

test('a scheduled switchover to a site has it in both fields', () => {
  const failover = JSON.stringify({ leader: 'postgresql0', site: 'west', scheduled_at: '2100-01-01T00:00:00+00:00' });
  expect(clusterDocument(readingOf({ ...THREE, failover }).view, 'batman')).toMatchObject({
    scheduled_switchover: { to: 'site west', site: 'west' },
  });
});
