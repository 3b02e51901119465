// The REST API of a real agent under many unauthenticated clients.
import { connect } from 'node:net';
import { expect, test } from 'vitest';
import { shareRestMember, statusOf } from '../../integration/interfaces/rest-rig.ts';
import { holdingOf } from '../../support/holding.ts';
import type { TestMember } from '../../support/kornak-cluster.ts';
import { exchanged, randomRequests, requestText } from '../../support/random-requests.ts';

let member: TestMember;

shareRestMember((cluster) => (member = cluster.member('a')));

const sent = (request: string) => exchanged(member.apiPort, request);
const term = async () => [member.exitCode, await member.sql('select pg_postmaster_start_time()')];

test('silent, slow and pipelining clients neither block health checks nor cost the lease', async () => {
  const before = await term();
  const openings = ['', 'GET / HTTP/1.1\r\nX: ', 'GET /kornak/explain HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(1_500)];
  const sockets = Array.from({ length: 450 }, (_, at) => {
    const socket = connect({ port: member.apiPort, host: '127.0.0.1', localAddress: '127.0.0.2' });
    socket
      .on('error', () => undefined)
      .resume()
      .write(openings[at % openings.length] ?? '');
    return socket;
  });
  const checks = new Set<number>();
  const left = async () => {
    checks.add(statusOf(await sent(requestText('OPTIONS', '/'))));
    return sockets.filter(({ destroyed }) => !destroyed).length;
  };
  await expect.poll(left, { timeout: 60_000 }).toBe(0);
  expect([[...checks], await term()]).toEqual([[200], before]);
});

test('10,000 random requests cause no write, leaked secret, restart or resource leak', async () => {
  const before = await term();
  const held = await holdingOf(member);
  const requests = randomRequests(10_000, 5);
  const statuses = new Set<number>();
  const client = async () => {
    for (let request = requests.pop(); request !== undefined; request = requests.pop()) {
      const answer = await sent(request);
      statuses.add(statusOf(answer));
      if (answer.includes('s3cret') || (statusOf(answer) === 200 && !/^(GET|HEAD|OPTIONS) /.test(request)))
        throw new Error(`${request}\n${answer}`);
    }
  };
  await Promise.all(Array.from({ length: 8 }, client));
  expect([...statuses].filter((status) => ![0, 200, 400, 401, 404, 408, 417, 501, 502, 503].includes(status))).toEqual(
    [],
  );
  expect([...statuses]).toEqual(expect.arrayContaining([200, 400, 401, 501, 503]));
  expect(await term()).toEqual(before);
  const grown = async () => {
    const { heapMiB, descriptors } = await holdingOf(member);
    return {
      heap: heapMiB > held.heapMiB * 1.15,
      sockets: Number(descriptors['socket']) > Number(held.descriptors['socket']) + 1,
    };
  };
  await expect.poll(grown, { timeout: 60_000, interval: 1_000 }).toEqual({ heap: false, sockets: false });
});
