import { describe, expect, it } from 'vitest';
import { stalled } from '../../../lab/drivers/writer.ts';
import { connectThroughPrimary, MISSING, shareLab } from './fixtures.ts';

/** About twenty clients share the cores with the cluster. */
const WRITE_PAUSE_MS = 400;

describe.skipIf(MISSING)('the printed settings', () => {
  const sharedLab = shareLab();

  it.each([[['--pooled']], [[]]])('write again after their proxy loses power with the primary: %j', async (flags) => {
    const lab = sharedLab();
    const { primary, clients } = await connectThroughPrimary(lab, flags);
    const writers = clients.map((client) => lab.write(client, undefined, WRITE_PAUSE_MS));
    expect(await stalled(writers)).toEqual([]);
    await primary.cut();
    expect.soft(await stalled(writers, 35_000)).toEqual([]);
    expect(await lab.lost(writers)).toEqual([]);
  });
});
