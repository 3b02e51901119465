// One bare machine becomes a cluster, which is then operated over SSH. The tests build on each other.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { type Client, installCluster, type SetupLab } from '../../support/setup-lab.ts';
import { APPLICATION_FILE, describeApplication } from './cases/application.ts';

describe.skipIf(machinesMissing())('a cluster on a bare machine', () => {
  let lab: SetupLab;
  let client: Client;

  beforeAll(async () => {
    ({ lab, client } = await installCluster(APPLICATION_FILE, 1, { bare: ['pg1'] }));
  });
  afterAll(() => lab.remove());

  it('takes writes over TLS', async () => {
    expect(client.url).toContain('sslmode=verify-full');
    expect(await client.sql('CREATE TABLE t AS SELECT 1 AS n; SELECT n FROM t')).toBe('1');
  });

  it('runs commands from the control machine', () => expectCommands(lab));
  it('reads and writes files on the control machine', () => expectFiles(lab));
  it('prompts in a terminal, and hides passwords', () => expectTerminal(lab));
  it('ends commands that are interrupted or cut off', () => expectEndings(lab));

  describeApplication(() => ({ lab, client }));
});

const CTL = 'kornakctl -c cluster.yml';
const QUERY = `PGUSER=shop PGPASSWORD=$(cat shop.secrets/users/shop.password) ${CTL} query`;

/** Runs a script on the operator's machine. `await TEXT FILE` in it waits for that text. */
async function expectRun({ operator }: SetupLab, script: string, stdout: RegExp, code = 0): Promise<void> {
  const wait = 'await() { for _ in {1..200}; do grep -qs "$1" "$2" && break; sleep 0.1; done; }';
  const result = await operator.try('cat >step.sh; timeout 40 bash step.sh', `${wait}\n${script}`);
  expect.soft(result.stdout, `${script}\n${result.stderr}`).toMatch(stdout);
  expect.soft(result.code, script).toBe(code);
}

async function expectCommands(lab: SetupLab): Promise<void> {
  await expectRun(lab, `${CTL} list -f json 2>&1`, /^\[.*"Leader".*\]\n$/s);
  await expectRun(lab, `${CTL} connect`, /sslrootcert=\/root\/shop.secrets\/ca.crt/);
  await expectRun(lab, `echo n | ${CTL} reload shop 2>&1 >/dev/null`, /^Error.*KN2005/s, 1);
  await expectRun(lab, `${CTL} backup create 2>&1`, /KN0101.*setup apply/s, 1);
  await expectRun(lab, `${QUERY} -c "select 'private text'"`, /private text/);
  await expectRun(
    lab,
    `export TZ=Asia/Tokyo; date +%H; ${CTL} list -t | head -1; date +%H`,
    /^(\d\d)\n\S+ \1:| (\d\d):.*\n\2\n$/,
  );
  const sudoLog = await lab.node(1).run('journalctl -t sudo');
  expect.soft(sudoLog).toContain('run.sh');
  expect.soft(sudoLog).not.toContain('private text');
}

async function expectFiles(lab: SetupLab): Promise<void> {
  await expectRun(lab, `${QUERY} -d shop -f <(echo 'select n + 41 from t')`, /^42$/m);
  await expectRun(lab, `${CTL} doctor --bundle b.tar.gz 2>&1; tar tzf b.tar.gz`, /Wrote \/root\/b.tar.gz.*\.json/s);
  await expectRun(lab, `${CTL} monitoring generate out && cat out/prometheus.yml`, /10\.0\.0\.11/);
}

async function expectTerminal(lab: SetupLab): Promise<void> {
  const typing = (command: string, after: string, keys: string): string =>
    `rm -f screen; { await '${after}' screen; printf ${keys}; await EXIT_CODE screen; } |
      script -qefc 'exec ${CTL} ${command}' screen`;
  await expectRun(lab, typing('reload shop', 'y/N', String.raw`'y\n'`), /Reload request received/);
  await expectRun(lab, typing('list -W', 'Leader', String.raw`'\003'`), /Leader/, 130);
  const password = String.raw`'%s\n' "$(cat shop.secrets/users/shop.password)"`;
  for (const pipe of ['', '| cat']) {
    const query = `query -U shop --password -c "select 6 * 7 as answer" ${pipe}`;
    const script = `${typing(query, 'Password:', password)}; ! grep -Ff shop.secrets/users/shop.password screen`;
    await expectRun(lab, script, /answer\s+42/);
  }
  const create = typing('user create ann --force --password-stdin', 'Password for ann', password);
  await expectRun(lab, `${create} && ! grep -Ff shop.secrets/users/shop.password screen`, /Password for ann/);
}

async function expectEndings(lab: SetupLab): Promise<void> {
  const dashboard = `${CTL} dashboard --operator >log & await password log; cat log
    curl -s -o /dev/null -w '%{http_code}' -H 'Origin: http://127.0.0.1:8009' http://127.0.0.1:8009/api/login \\
      --json '{"user": "root", "password": "'$(awk '/password/ { print $NF }' log)'"}'
    kill -INT $!; wait $!`;
  await expectRun(lab, dashboard, /127.0.0.1:8009\/.*\n20[04]$/s);
  await expectRun(lab, `${CTL} list -w 0.2 | head -1`, /shop/);
  const cutOff = (command: string, after: string): string =>
    `rm log; ${command} >log 2>&1 & await ${after} log; ssh -S /tmp/kornak-??????/* -O exit pg1; wait $!; cat log`;
  await expectRun(lab, cutOff(`${CTL} dashboard`, 'Ctrl-C'), /KN2032/);
  await expectRun(lab, cutOff(`${QUERY} -w 0.2 -c 'select 42'`, '42'), /KN2031/);
  await expect.poll(() => lab.node(1).run('ls /run'), { timeout: 10_000 }).not.toContain('kornakctl-');
}
