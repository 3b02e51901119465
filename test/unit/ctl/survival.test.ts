import { expect, test } from 'vitest';
import type { ApiReply } from '../../../src/api/client.ts';
import { survivalWarnings } from '../../../src/client/operations/survival.ts';
import type { KornakCapabilities } from '../../../src/core/model/cluster.ts';
import { healthyView } from '../../support/alert-builders.ts';
import { member } from '../../support/core-builders.ts';

function answer(unchecked: readonly string[] = []): ApiReply {
  const body = JSON.stringify({ count: 0, largest: [], unchecked });
  return { kind: 'answered', status: 200, feature: 'monitor', body };
}

test.each<[string, Partial<KornakCapabilities>, ApiReply, readonly RegExp[]]>([
  ['nothing to lose', {}, answer(), []],
  ['a slot that is not carried', { slots: { uncarried: ['cdc'] } }, answer(), [/cdc is not carried/]],
  ['a slot without a copy', { slots: { carried: ['cdc'] } }, answer(), [/cdc is not ready on b/]],
  ['a database that was not read', {}, answer(['shop']), [/could not look.*database shop/]],
  ['a silent primary', {}, { kind: 'late', why: 'no answer' }, [/could not look.*on a/]],
  ['a hung primary', { unfit: 'hung' }, answer(), [/a is unhealthy/]],
  ['an older primary', {}, { kind: 'answered', status: 200, body: '{}' }, []],
])('the warnings of a switchover with %s', async (_, published, reply, patterns) => {
  const kornak = { protocol: 1, can: [], ...published };
  const view = healthyView({ members: [member('a', { role: 'primary', apiUrl: 'http://a/', kornak }), member('b')] });
  const warnings = await survivalWarnings(view, { callApi: () => Promise.resolve(reply) }, 'b');
  expect(warnings.map(({ message }) => message)).toEqual(patterns.map((it): unknown => expect.stringMatching(it)));
});
