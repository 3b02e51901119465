import { expect, test } from 'vitest';
import { seen } from '../../../src/core/model/seen.ts';
import { ErrorReporter } from '../../../src/runtime/cluster/error-reporter.ts';
import { configKey, NOW_MS, view } from '../../support/core-builders.ts';

test('a value in /config that is replaced is logged once', () => {
  const logged: string[] = [];
  const reporter = new ErrorReporter(({ code, message }) => logged.push(`${code} ${message}`));
  const cluster = seen(view({ config: configKey({ synchronous_cross_site: 'prefer-remote' }) }), NOW_MS);
  reporter.check(cluster);
  reporter.check(cluster);
  expect(logged).toEqual([expect.stringMatching(/^KN6004 .*synchronous_cross_site.*the previous policy is used/)]);
});
