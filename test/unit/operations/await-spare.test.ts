import { expect, test } from 'vitest';
import { awaitSpare } from '../../../src/client/operations/await-spare.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { MockCluster } from '../../support/mock-cluster.ts';
import { failure } from '../ctl/a-session.ts';

const MB = 2 ** 20;
const END = 1_000 * MB;

/** Stops pg2. `lagsAt` gives the lag in MB of each streaming standby after some seconds. Returns the seconds that it waited. */
async function wait(lagsAt: (seconds: number) => Record<string, number>, config = {}, tags = {}, state = 'streaming') {
  const cluster = new MockCluster();
  cluster.config = { synchronous_mode: true, ...config };
  const { view } = await cluster.session().dcs.read('shop');
  let nowMs = 0;
  const callApi = async ({ url }: { url: string }) => {
    const name = view.members.find(({ data }) => data.apiUrl === url)?.name ?? '';
    const lags = lagsAt(nowMs / 1000);
    const replication = Object.keys(lags).map((each) => ({ application_name: each, state }));
    const status =
      name === 'pg1'
        ? { role: 'primary', xlog: { location: END }, replication }
        : { role: 'replica', xlog: { received_location: END - (lags[name] ?? 0) * MB }, tags };
    return { kind: 'answered', status: 200, body: JSON.stringify({ state: 'running', ...status }) } as const;
  };
  const observer = { progress() {}, sleep: async (ms: number) => void (nowMs += ms), now: () => new Date(nowMs) };
  const stopping = view.members.filter(({ name }) => name === 'pg2');
  await awaitSpare(stopping, view, { callApi }, observer);
  return nowMs / 1000;
}

test('the synchronous standby stops once its replacement has caught up', async () => {
  expect(await wait((seconds) => ({ pg2: 0, pg3: 80 - 10 * seconds }))).toBe(7);
});

test.each([{}, { maximum_lag_on_syncnode: 100 * MB }, { maximum_lag_on_syncnode: MB, synchronous_mode_strict: true }])(
  'it keeps running if its replacement stays behind, with %j',
  async (config) => {
    await expect(wait(() => ({ pg2: 0, pg3: 80 }), config)).rejects.toMatchObject(failure(CTL_ERRORS.spareBehind));
  },
);

test.each([
  ['the spare keeps up', { pg2: 0, pg3: 5 }, {}, {}],
  ['no spare streams', { pg2: 0 }, {}, {}],
  ['the member itself does not stream', { pg3: 80 }, {}, {}],
  ['the member itself is behind', { pg2: 70, pg3: 80 }, {}, {}],
  ['replication is asynchronous', { pg2: 0, pg3: 80 }, { synchronous_mode: false }, {}],
  ['the leader has a lag limit', { pg2: 0, pg3: 80 }, { maximum_lag_on_syncnode: MB }, {}],
  ['the spare is never synchronous', { pg2: 0, pg3: 80 }, {}, { nosync: true }],
])('there is no wait if %s', async (_, lags, config, tags) => {
  expect(await wait(() => lags, config, tags)).toBe(0);
});

test('a spare that is still catching up counts only in strict mode', async () => {
  const lags = { pg2: 0, pg3: 80 };
  expect(await wait(() => lags, {}, {}, 'catchup')).toBe(0);
  await expect(wait(() => lags, { synchronous_mode_strict: true }, {}, 'catchup')).rejects.toMatchObject(
    failure(CTL_ERRORS.spareBehind),
  );
});
