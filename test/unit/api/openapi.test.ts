import { expect, test } from 'vitest';
import { CONTRACT, HEALTH_CHECK } from '../../../src/api/contract.ts';
import { answersOf, openApiDocument } from '../../../src/api/openapi/document.ts';
import { SCENARIOS, withApi } from './scenarios.ts';

const READS = [HEALTH_CHECK, ...CONTRACT].filter(({ method }) => method === 'GET');

test.each(Object.entries(SCENARIOS))('responses of %s match their schemas', async (_, snapshot) => {
  await withApi(snapshot(), async (send) => {
    for (const endpoint of READS) {
      const { status, mediaType, text } = await send('GET', endpoint.path);
      const schema = answersOf(endpoint)[status];
      expect(schema, `${endpoint.path} documents status ${status}`).toBeDefined();
      expect(mediaType === 'application/json', `${endpoint.path} is JSON`).toBe(typeof schema === 'object');
      if (typeof schema !== 'object') continue;
      const body: unknown = JSON.parse(text);
      // Parsing drops the fields that the schema lacks.
      expect(schema.parse(body), endpoint.path).toEqual(body);
    }
  });
});

test('the published schemas allow new fields and 64-bit WAL positions', () => {
  const published = JSON.stringify(openApiDocument('1.0.0'));
  expect(published).toContain('"location":{"type":"integer"');
  expect(published).not.toMatch(/"additionalProperties":false|"maximum":/);
});
