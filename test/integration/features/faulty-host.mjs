// A feature host whose features misbehave on request.
import { spawn } from 'node:child_process';
import { attach } from '../../../dist/features/host/attach.js';

const route = (path, handle) => ({ method: 'GET', path, doc: '', handle });
const ok = (body) => ({ status: 200, body });
const untilAborted = ({ signal }) => new Promise((_, fail) => signal.addEventListener('abort', fail));
const leaked = [];
let scrapes = 0;
const metrics = () => [
  { name: 'kornak_test_scrapes', type: 'gauge', help: 'Scrapes.', samples: [{ labels: {}, value: ++scrapes }] },
];

const routes = [
  route('/pid', () => ok(process.pid)),
  route('/scrapes', () => ok(scrapes)),
  route('/child', () => ok(spawn('sleep', ['300']).pid)),
  route('/throw', () => Promise.reject(new Error('broken route'))),
  route('/throw-later', () => ok(void setImmediate(() => void Promise.reject(new Error('broken timer'))))),
  route('/spin', () => {
    for (;;);
  }),
  route('/leak', () => {
    for (;;) leaked.push(Array.from({ length: 100_000 }, Math.random));
  }),
  route('/task', async (_, { operations }) => ok((await operations.start({ kind: 'inspect' }, untilAborted)).record())),
  route('/write/:value', async ({ params }, { keys }) => {
    await keys.update('note', () => ({ version: 1, value: params.value }));
    return ok(keys.get('note').value);
  }),
  route('/hold', async (_, { keys }) => ok((await keys.hold('lock', { version: 1 })) !== undefined)),
];

attach({
  monitor: async () => ({ name: 'monitor', routes, metrics, start: (context) => context }),
  dump: async () => ({ name: 'dump', routes, start: () => Promise.reject(new Error('broken start')) }),
});
