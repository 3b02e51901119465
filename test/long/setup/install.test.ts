import { describe, expect, it, onTestFinished } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { clusterFile, SetupLab } from '../../support/setup-lab.ts';

describe('kornakctl setup', { timeout: 1_200_000 }, () => {
  it('turns a bare machine into a cluster that takes writes over TLS, has nothing to change, and is operated over SSH', async ({
    skip,
  }) => {
    const missing = machinesMissing();
    if (missing !== undefined) skip(missing);
    const lab = await SetupLab.create(1, { bare: ['pg1'] });
    onTestFinished(() => lab.remove());
    const file = clusterFile([1]);

    const client = lab.client(await lab.apply(file));

    expect(client.url).toContain('sslmode=verify-full');
    expect(await client.sql('CREATE TABLE t AS SELECT 1 AS n; SELECT n FROM t')).toBe('1');
    expect(await lab.plan(file)).toMatchObject({ code: 0, stdout: 'Nothing to change.\n' });
    await expectCommands(lab);
    await expectFiles(lab);
    await expectTerminal(lab);
    await expectEndings(lab);
  });
});

const CTL = 'kornakctl -c cluster.yml';
const QUERY = `PGUSER=app PGPASSWORD=$(cat shop.secrets/users/app.password) ${CTL} query`;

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
  await expectRun(lab, `${QUERY} -f <(echo 'select n + 41 from t')`, /42/);
  await expectRun(lab, `${CTL} doctor --bundle b.tar.gz 2>&1; tar tzf b.tar.gz`, /Wrote \/root\/b.tar.gz.*\.json/s);
  await expectRun(lab, `${CTL} monitoring generate out && cat out/prometheus.yml`, /10\.0\.0\.11/);
}

async function expectTerminal(lab: SetupLab): Promise<void> {
  const typing = (command: string, after: string, keys: string): string =>
    `rm -f screen; { await '${after}' screen; printf ${keys}; await EXIT_CODE screen; } |
      script -qefc 'exec ${CTL} ${command}' screen`;
  await expectRun(lab, typing('reload shop', 'y/N', String.raw`'y\n'`), /Reload request received/);
  await expectRun(lab, typing('list -W', 'Leader', String.raw`'\003'`), /Leader/, 130);
  const password = String.raw`'%s\n' "$(cat shop.secrets/users/app.password)"`;
  for (const pipe of ['', '| cat']) {
    const query = `query -U app --password -c "select 6 * 7 as answer" ${pipe}`;
    const script = `${typing(query, 'Password:', password)}; ! grep -Ff shop.secrets/users/app.password screen`;
    await expectRun(lab, script, /answer\s+42/);
  }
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
