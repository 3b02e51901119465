import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { stalled } from '../../../lab/drivers/writer.ts';
import { all, MISSING, shareLab, unexpected } from './fixtures.ts';

/** The router's default pause_timeout. */
const PAUSE_SECONDS = 30;

describe.skipIf(MISSING)('the printed settings', () => {
  const sharedLab = shareLab();

  it('let a long query, the longest pause and a switchover pass without an error', async () => {
    const lab = sharedLab();
    const sessions = await lab.connect(all('--host-list'));
    const pooled = (await lab.connect(all('--pooled', '--host-list'))).map((client) => lab.write(client));
    const late = [];
    for (const choice of all('--pooled', '--host-list')) late.push(await lab.build(choice));
    const longQueries = unexpected(sessions, `SELECT 1 FROM pg_sleep(${PAUSE_SECONDS})`, /^1$/);

    await lab.sendToPools('PAUSE');
    const resumed = sleep(PAUSE_SECONDS * 1000).then(() => lab.sendToPools('RESUME'));
    // These have to log in during the pause.
    for (const command of late) pooled.push(lab.write(await lab.start(command)));
    await resumed;
    expect.soft(await longQueries).toEqual([]);
    expect.soft(await stalled(pooled, 30_000)).toEqual([]);

    await (await lab.cluster.healthy()).run('kornakctl --strict-exit switchover --force');
    expect.soft(await stalled(pooled, 30_000)).toEqual([]);
    expect(pooled.flatMap(({ errors }) => errors.slice(0, 1))).toEqual([]);
    expect(await lab.lost(pooled)).toEqual([]);
  });
});
