// The demo keeps its endpoints.json beside the members' files.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { endpointsOf } from '../../../src/setup/render/endpoints-file.ts';
import { specOf } from '../setup/fixtures.ts';
import { runCtl } from './run-ctl.ts';

async function pooled(endpoints: object): Promise<string> {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-connect-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  writeFileSync(join(dir, 'pg1.yml'), '');
  writeFileSync(join(dir, 'endpoints.json'), JSON.stringify(endpoints));
  const { terminal } = (await runCtl(['-c', join(dir, 'pg1.yml'), 'connect', '--pooled'])).session;
  return [terminal.text, ...terminal.talkLines].join('\n');
}

test("connect takes the proxies from a file beside the configuration, unless it is not this cluster's", async () => {
  const endpoints = endpointsOf({ spec: specOf([1, 2, 3]) });
  expect(await pooled({ ...endpoints, cluster: 'batman' })).toContain('10.0.0.1:6432');
  expect(await pooled(endpoints)).toContain(CTL_ERRORS.noKnownPool.code);
  expect(await pooled({ of: 'another program' })).toContain(CTL_ERRORS.noKnownPool.code);
});
