// Setup's scripts in real bash, as far as they need no systemd. The other jobs here run them all on machines.
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Workspace } from '../../../lab/cluster/workspace.ts';
import { namespacesMissing } from '../../../lab/network/namespaces.ts';
import { findProgram } from '../../../src/local/process/launch.ts';
import { run, type RunResult } from '../../../src/local/process/run.ts';
import { filesScript } from '../../../src/setup/apply/host-actions.ts';
import { factsScript, parseFacts } from '../../../src/setup/observe/host-facts.ts';
import { probeHost } from '../../../src/setup/observe/probe.ts';
import { newerKornak, programVersions } from '../../../src/setup/observe/versions.ts';
import { installActions } from '../../../src/setup/plan/install-steps.ts';
import { script } from '../../../src/setup/remote/script.ts';
import { localShell, printText } from '../../../src/setup/remote/shell.ts';
import { PATHS, UNITS } from '../../../src/setup/render/layout.ts';
import { bareHosts, planFor, running, specOf, titlesOf, withFacts } from '../../unit/setup/fixtures.ts';

const SPEC = specOf([1], 'firewall: true');
/** /etc and /var/lib are overlays that last from one script to the next. No server of this computer can be reached. */
const ISOLATE = `for dir in etc var/lib; do
  mkdir -p "$0/$dir"/{upper,work}
  mount -t overlay -o "lowerdir=/$dir,upperdir=$0/$dir/upper,workdir=$0/$dir/work" overlay /$dir
done
mount -t tmpfs run /run
systemctl() { :; }
eval "$(cat)"`;

describe.skipIf(namespacesMissing())("a host's files", () => {
  let workspace: Workspace;

  const onHost = (input: string): Promise<RunResult> =>
    run(['unshare', '--mount', '--net', 'bash', '--norc', '-euo', 'pipefail', '-c', ISOLATE, workspace.dir], { input });

  async function observed() {
    const { files, manifest } = parseFacts((await onHost(factsScript(SPEC))).stdout);
    return withFacts(running(SPEC), 'n1', { files, manifest });
  }

  function writeFiles({ stages }: ReturnType<typeof planFor>): Promise<RunResult> {
    const steps = stages.flatMap((stage) => stage.steps).filter((step) => step.kind === 'files');
    return onHost(steps.map(({ changes, pending }) => filesScript(changes, pending)).join('\n'));
  }

  beforeEach(async () => {
    workspace = await Workspace.create(true);
    const { code, stderr } = await writeFiles(planFor(SPEC, bareHosts(SPEC)));
    if (code !== 0) throw new Error(stderr);
  });
  afterEach(() => workspace.remove());

  it('are read back as they were written, so that a second plan is empty', async () => {
    expect(titlesOf(planFor(SPEC, await observed()))).toEqual([]);
  });

  it('are repaired after an edit, a deletion or a change of mode', async () => {
    await onHost(`echo edited >> ${PATHS.haproxy}; rm ${PATHS.router}; chmod 666 ${PATHS.pgbouncerUsers}`);
    const plan = planFor(SPEC, await observed());

    expect(titlesOf(plan)).toContain('n1: write 3 files');
    expect(await writeFiles(plan)).toMatchObject({ code: 0 });
    expect(titlesOf(planFor(SPEC, await observed()))).toEqual([]);
  });

  it('are found by the scripts where the layout has them', async () => {
    const dataDir = '/var/lib/postgresql/15/shop';
    await onHost(
      `mkdir -p ${PATHS.etcdData}/member/wal/0 ${dataDir}; echo 15 >${dataDir}/PG_VERSION; touch ${PATHS.clusterFile}`,
    );
    const facts = parseFacts((await onHost(factsScript({ ...SPEC, name: 'shop' }))).stdout);
    expect(facts.dataDirs).toContainEqual({ path: dataDir, version: 15, isRunning: false });
    expect(facts).toMatchObject({
      hasEtcdData: true,
      hasFirewallDrift: true,
      appliedAt: expect.stringMatching(/UTC$/) as string,
    });
  });

  it('include the backup directories that are missing, which are not created', async () => {
    const first = '/var/lib/my share/backups';
    const second = '/var/lib/second';
    const spec = specOf(
      [1],
      `backup: {repository: {path: ${first}}, second: {repository: {path: ${second}}, encrypt: false}}`,
    );
    const missingAfter = async (commands: string) =>
      parseFacts((await onHost(`${commands}\n${factsScript(spec)}`)).stdout).missingRepositories;

    expect(await missingAfter(script('apply/directory.sh', 'repository', first))).toEqual([first, second]);
    expect(await missingAfter(`mkdir -p '${first}'`)).toEqual([second]);
    // A directory that cannot be read, here because of a loop of links, is not known to be missing.
    expect(await missingAfter(`ln -s ${second} ${second}`)).toEqual([]);
  });

  it.skipIf(findProgram('apt-get') === undefined)('keep the version that an interrupted update unpacked', async () => {
    const withoutTraces = (commands: string) =>
      onHost(`umask 022; mount -t tmpfs log /var/log; mount -t tmpfs cache /var/cache\n${commands}`);
    const unpacked = await withoutTraces(`: >/var/lib/dpkg/status; rm -rf /etc/apt/{sources.list*,apt.conf.d/*}
      mkdir -p /run/new/DEBIAN
      printf '%s\\n' 'Package: kornak' 'Version: 99.0.0' 'Architecture: all' >/run/new/DEBIAN/control
      dpkg-deb --build /run/new; dpkg --unpack /run/new.deb`);
    expect(unpacked).toMatchObject({ code: 0 });
    const { unconfigured } = parseFacts((await onHost(factsScript(SPEC))).stdout);
    const packages = new Map(running(SPEC).hosts[0].facts.packages);
    packages.delete('kornak');
    const observation = withFacts(running(SPEC), 'n1', { packages, unconfigured });
    const steps = planFor(SPEC, observation).stages.flatMap((stage) => stage.steps);
    const install = steps.find(({ kind }) => kind === 'install');

    expect(install).toMatchObject({ packages: ['kornak=99.0.0'], packageFile: undefined });
    expect(newerKornak(observation.hosts)).toEqual({ host: 'n1', version: '99.0.0' });
    expect(programVersions(observation.hosts[0], { candidates: [['kornak', '100.0.0']] }).get('kornak')).toBe('99.0.0');
    const [bare] = withFacts(bareHosts(SPEC), 'n1', { unconfigured }).hosts;
    expect(installActions(bare, { spec: SPEC, fixed: { 'postgresql.version': 15 } }, 'fixed.deb')[0]).toMatchObject({
      packageFile: 'fixed.deb',
    });
    const finish = script('apply/apt.sh', 'install', '-o', 'Dir::Cache=/run', ...install.packages);
    expect(await withoutTraces(finish)).toMatchObject({ code: 0 });
    expect(parseFacts((await onHost(factsScript(SPEC))).stdout).packages.get('kornak')).toBe('99.0.0');
  });

  it.each([
    ['reload', [`${UNITS.haproxy}.restart`]],
    ['restart', []],
    ['start', []],
    ['stop', []],
  ])('after a %s still need %j', async (action, expected) => {
    const mark = script('apply/begin-files.sh', `${UNITS.haproxy}.reload ${UNITS.haproxy}.restart`);
    const control = script('apply/service.sh', action, UNITS.haproxy);
    expect(await onHost(`rm -rf ${PATHS.pending}\n${mark}\n${control}`)).toMatchObject({ code: 0 });
    expect(parseFacts((await onHost(factsScript(SPEC))).stdout).pending).toEqual(expected);
  });

  it('all stay as they are if one has changed since the plan was made', async () => {
    await onHost(`rm ${PATHS.member}; echo edited >> ${PATHS.haproxy}`);
    const plan = planFor(SPEC, await observed());
    await onHost(`echo again >> ${PATHS.haproxy}`);
    const before = await observed();

    expect(await writeFiles(plan)).toMatchObject({ code: 1, stderr: expect.stringContaining(PATHS.haproxy) as string });
    expect(await observed()).toEqual(before);
  });
});

describe.skipIf(process.getuid?.() !== 0)('a script', () => {
  it('passes any text through unchanged', async () => {
    const text = 'магазин\'s "$HOME" `id` %s\\\n';
    expect(await localShell().run(printText(text), 60_000)).toMatchObject({ code: 0, stdout: text });
  });

  it('gets any text as an argument, and ends the commands after it if it fails', async () => {
    const path = '/магазин\'s "$HOME" `id` *\n)}';
    const result = await localShell().run(`${script('apply/begin-files.sh', '', path, '0')}\necho reached`, 60_000);
    expect(result).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining(path) as string });
  });

  it('counts a refused connection as blocked only where a server must listen', async () => {
    const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const ports = [true, false].map((mustListen) => ({ address: '127.0.0.1', port, mustListen }));
    const whileOpen = await probeHost(localShell(), ports);
    await once(server.close(), 'close');
    expect([whileOpen, await probeHost(localShell(), ports)]).toMatchObject([{ blocked: [] }, { blocked: [ports[0]] }]);
  });

  it.skipIf(findProgram('pgbouncer') === undefined).each([
    ['pool_mode = session', 0],
    ['pool_mode = sometimes', 1],
  ])('tries "%s" with PgBouncer, and exits with %i', async (line, code) => {
    expect(await localShell().run(script('apply/try-pgbouncer.sh', line), 60_000)).toMatchObject({ code });
  });

  it('stops at a failure within a pipeline', async () => {
    expect(await localShell().run('false | cat; echo reached', 60_000)).toMatchObject({ code: 1, stdout: '' });
  });

  it('has an unknown outcome after its time limit', async () => {
    expect(await localShell().run('exec sleep 60', 100)).toMatchObject({ kind: 'disconnected' });
  });
});
