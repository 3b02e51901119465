import { expect, test } from 'vitest';
import { BATMAN, member, STREAMS } from './a-session.ts';
import { runCtl } from './run-ctl.ts';

const from = (port: number, name: string) =>
  member(port, 'replica', `${STREAMS},"tags":{"clonefrom":true,"replicatefrom":"${name}"}`);
const printed = async (line: string, more = {}) =>
  (await runCtl(line.split(' '), { clusters: { batman: { ...BATMAN, ...more } } })).session.terminal.text;

test('topology prints the same table as patronictl', async () => {
  expect(await printed('topology', { 'members/postgresql2': from(35432, 'postgresql1') })).toBe(`\
+ Cluster: batman (7711251641445478941) ------+-----------+----+-------------+-----+------------+-----+-----------------------------------------------+
| Member          | Host            | Role    | State     | TL | Receive LSN | Lag | Replay LSN | Lag | Tags                                          |
+-----------------+-----------------+---------+-----------+----+-------------+-----+------------+-----+-----------------------------------------------+
| postgresql0     | 127.0.0.1:35430 | Leader  | running   |  1 |             |     |            |     |                                               |
| + postgresql1   | 127.0.0.1:35431 | Replica | streaming |  1 |   0/4000060 |   0 |  0/4000060 |   0 |                                               |
|   + postgresql2 | 127.0.0.1:35432 | Replica | streaming |  1 |   0/4000060 |   0 |  0/4000060 |   0 | {clonefrom: true, replicatefrom: postgresql1} |
+-----------------+-----------------+---------+-----------+----+-------------+-----+------------+-----+-----------------------------------------------+`);
});

test('topology includes members whose replicatefrom is themselves, a cycle or an unknown member', async () => {
  const text = await printed('topology', {
    'members/w': from(1, 'w'),
    'members/x': from(2, 'y'),
    'members/y': from(3, 'x'),
    'members/z': from(4, 'gone'),
  });
  expect(text.match(/(?<=^\| ) *\+ \w+/gm)).toEqual(['+ postgresql1', '+ z', '+ w', '+ x', '  + y']);
});

test.each([
  ['dsn', 'host=127.0.0.1 port=35430'],
  ['dsn -r standby', 'host=127.0.0.1 port=35431'],
  ['dsn batman -m postgresql1 --json', '{"member": "postgresql1", "host": "127.0.0.1", "port": 35431}'],
  ['history --json', '[]'],
  ['query --command x -r standby-leader', '2026-11-23 06:38:49\tNo connection to role standby-leader is available'],
  ['query --command x -m x', '2026-11-23 06:38:49\tNo connection to member x is available'],
  ['query other --command x', '2026-11-23 06:38:49\tNo connection is available'],
])('%s', async (line, text) => expect(await printed(line)).toBe(text));

test('remove uses the prompts that playbooks expect', async () => {
  const { session } = await runCtl(['remove', 'batman'], { answers: ['batman', 'Yes I am aware', 'postgresql0'] });
  expect(session.terminal.questions).toEqual([
    'Please confirm the cluster name to remove: ',
    'You are about to remove all information in DCS for batman, please type: "Yes I am aware": ',
    'This cluster currently is healthy. Please specify the leader name to continue: ',
  ]);
  expect(session.removed).toEqual(['batman']);
});

test('reinit --wait shows the progress of the copy', async () => {
  const bodies = ['', '{"state":"creating replica","kornak":{"job":{"progress":"copying","percent":40}}}'];
  const api = () => ({ kind: 'answered', status: 200, body: bodies.shift() ?? '{"state":"running"}' }) as const;
  const { session } = await runCtl('reinit batman postgresql1 --force --wait'.split(' '), { api });
  expect(session.terminal.progressed).toContainEqual(['postgresql1: copying', 0.4]);
});
