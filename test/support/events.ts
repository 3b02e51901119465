import { expect } from 'vitest';

/** Members write their events to etcd in the background, so an event appears shortly after its cause. */
export async function expectEvent(
  source: { ctl(...args: string[]): Promise<{ stdout: string }> },
  text: string | RegExp,
): Promise<void> {
  await expect.poll(async () => (await source.ctl('events')).stdout, { timeout: 15_000 }).toMatch(text);
}
