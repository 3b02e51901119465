import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Terminal } from '../../../src/ctl/terminal/terminal.ts';
import { KornakError } from '../../../src/errors/kornak-error.ts';
import { completeSecrets } from '../../../src/setup/credentials/complete-secrets.ts';
import { render } from '../../../src/setup/render-command.ts';
import { checkConfigs } from '../../../src/setup/render/check-configs.ts';
import { blueprintOf, specOf } from './fixtures.ts';

const SLACK = 'alerts: {channels: [{slack: {url: {secret: mine}}}]}';
const ETCD =
  'etcd: {existing: {hosts: [e], username: kornak, password: {secret: mine}}}\nproxy: {hosts: {p: 10.0.0.9}}';

/** Renders a cluster whose secret `mine` has the given value. */
async function renderWith(section: string, secret: string) {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-render-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  await mkdir(join(dir, 'shop.secrets'));
  await writeFile(join(dir, 'shop.secrets/mine'), `${secret}\n`);
  await writeFile(join(dir, 'cluster.yml'), `cluster: shop\nnodes: {n1: 10.0.0.1}\n${section}`);
  const terminal: Pick<Terminal, 'out'> = { out: () => undefined };
  const problem = await render(join(dir, 'cluster.yml'), join(dir, 'out'), terminal as Terminal).then(
    () => undefined,
    (error: unknown) => (error instanceof KornakError ? error.problem : Promise.reject(error)),
  );
  return { problem, hasOutput: existsSync(join(dir, 'out')) };
}

describe('the files of a tuned cluster', () => {
  it('are valid for the agent and the router', async () => {
    const spec = specOf([1]);
    const secrets = await completeSecrets({ spec, dir: '', stored: new Map(), hosts: spec.hosts, now: new Date() });
    expect(() => checkConfigs(blueprintOf(spec, secrets))).not.toThrow();
  });
});

describe('the value of a secret', () => {
  it.each([
    [SLACK, 'https://hooks.example.com/hunter2'],
    [ETCD, 'hunter2'],
  ])('is accepted in %j if it is %j', async (section, secret) => {
    expect(await renderWith(section, secret)).toEqual({ problem: undefined, hasOutput: true });
  });

  it.each([
    [SLACK, 'hooks.example.com/hunter2', /slack\.url \(the secret mine\): must be a URL/],
    ['alerts: {channels: [{telegram: {token: {secret: mine}, chat_id: 1}}]}', 'bot hunter2', /must be a bot token/],
    ['backup: {repository: {path: /b}, passphrase: {secret: mine}}', 'hunter2\nhunter2', /line break/],
    ['backup: {repository: {s3: {bucket: {secret: mine}}}}', 'hunter2\thunter2', /bucket \(the secret mine\)/],
    [ETCD, 'hunter2\nhunter2', /etcd3\.password \(the secret mine\): .*single line/],
  ])('is refused in %j if it is %j, and is not shown', async (section, secret, reason) => {
    const { problem, hasOutput } = await renderWith(section, secret);
    expect(problem?.code).toBe('KN0809');
    expect(problem?.message).toMatch(reason);
    expect(JSON.stringify(problem)).not.toContain('hunter2');
    expect(hasOutput).toBe(false);
  });
});
