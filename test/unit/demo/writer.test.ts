import { expect, test } from 'vitest';
import { DemoWriter } from '../../../src/demo/writer.ts';

test('the error of a failed statement is reported, and again only after it has changed or a write has succeeded', async () => {
  const reported = [];
  const writer = new DemoWriter([], { table: 't', onError: (text) => reported.push(text) });
  for (const error of ['closed', 'closed', 'read-only', undefined, 'read-only']) {
    const query = () => (error === undefined ? Promise.resolve() : Promise.reject(new Error(error)));
    const step = writer.step({ client: { query }, target: { name: 'a' } });
    expect(await step.catch(({ message }) => message)).toBe(error);
  }
  expect(reported).toEqual(['closed', 'read-only', 'read-only']);
});
