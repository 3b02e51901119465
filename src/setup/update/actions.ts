// Carries out the steps that only an update has. None leaves a service stopped, so an update can end after any of them.
import { shellCommand } from '../../system/shell-quote.ts';
import { download, install, restartScript } from '../apply/host-actions.ts';
import { moveEtcdLeader } from '../apply/etcd-actions.ts';
import { STOP_MS, switchover } from '../apply/cluster-actions.ts';
import type { Executors, StepRunner } from '../apply/step-runner.ts';
import { linesOf, parseSections, sectionsScript } from '../observe/host-facts.ts';
import { script } from '../remote/script.ts';
import { UNITS } from '../render/layout.ts';
import { unplannedChange } from './machine.ts';
import { inactiveScript, outdatedScript, readHealth, REBOOT_DUE, routedScript } from './observe.ts';
import { allPrograms } from './packages.ts';
import type { UpdateAction } from '../plan/update-steps.ts';
import { checkWithout, leaveSync, type ReadHealth, READY_MS, unmarkingOnFailure } from './turn.ts';

type ActionOf<Kind> = Extract<UpdateAction, { readonly kind: Kind }>;

const REBOOT_MS = 1_800_000;
const LOGIN_MS = 15_000;
/** One package name on each line. Another format would get another name. */
const AUTO_MARKS = '/var/lib/kornak-setup/auto-marks.v1';

const readOverSsh: ReadHealth = ({ context }, asksDoctor) => readHealth(context, asksDoctor);

export const UPDATE_EXECUTORS: Executors<UpdateAction> & Pick<Executors, 'install' | 'switchover'> = {
  install: (runner, { packages, packageFile }) =>
    replacePackages(runner, packages, () => install(runner, packages, packageFile)),
  switchover: (runner, { candidates, isRepair = false }) =>
    switchover(runner, candidates, { isUpdating: true, isRepair }),
  checkPackages,
  download: (runner, { packages }) => download(runner, packages),
  markReboot: (runner) => runner.change(`touch ${REBOOT_DUE}`),
  checkWithout: (runner, check) => checkWithout(runner, check, readOverSsh),
  leaveSync: (runner, check) => leaveSync(runner, check, readOverSsh),
  moveEtcdLeader,
  restartMember: (runner) => runner.change(restartScript(UNITS.agent), STOP_MS, UNITS.agent),
  reboot,
  waitServices,
};

/** Runs `work`, which installs `packages`, and keeps their automatic marks. */
export function replacePackages(
  runner: StepRunner,
  packages: readonly string[],
  work: () => Promise<void>,
): Promise<void> {
  return unmarkingOnFailure(runner, async () => {
    await runner.change(
      script('update/auto-marks.sh', AUTO_MARKS, 'save', ...packages.map((each) => each.replace(/=.*/, ''))),
    );
    await work();
    await restoreAutoMarks(runner);
  });
}

function restoreAutoMarks(runner: StepRunner): Promise<unknown> {
  return runner.change(script('update/auto-marks.sh', AUTO_MARKS, 'restore'));
}

async function checkPackages(runner: StepRunner, { packages }: ActionOf<'checkPackages'>): Promise<void> {
  const simulate = shellCommand('apt-get', '--simulate', '--no-install-recommends', 'install', ...packages);
  const { isOk, stdout, why } = await runner.try(simulate);
  const problem = isOk ? unplannedChange(stdout, packages) : why;
  if (problem !== undefined) await runner.fail(problem);
}

/** systemd stops the services in the order that disturbs clients least. */
async function reboot(runner: StepRunner): Promise<void> {
  const shell = runner.context.shellFor(runner.host);
  // The timer lets this script end before the shutdown closes its connection.
  await runner.change(`touch ${REBOOT_DUE}
    systemd-run --quiet --on-active=1 --timer-property=AccuracySec=100ms systemctl reboot`);
  await runner.until(REBOOT_MS, async () => {
    // A shared connection would be left hanging by the shutdown.
    await shell.close();
    const result = await shell.run(`[ -e ${REBOOT_DUE} ] || echo rebooted`, LOGIN_MS);
    if (result.kind !== 'exited') return 'it does not accept logins';
    return result.stdout === '' ? 'it has not shut down' : undefined;
  });
}

async function waitServices(runner: StepRunner, { units, renewed }: ActionOf<'waitServices'>): Promise<void> {
  // A turn that was interrupted at the end of its installation has none to repeat.
  await restoreAutoMarks(runner);
  const { spec, fixed } = runner.context;
  const checks = sectionsScript({
    inactive: inactiveScript(units),
    outdated: outdatedScript(allPrograms(fixed['postgresql.version']), fixed),
    routed: runner.host.roles.includes('proxy') ? routedScript(spec) : 'echo yes',
  });
  return runner.until(READY_MS, async () => {
    const section = parseSections((await runner.try(checks)).stdout);
    const [inactive] = linesOf(section('inactive'));
    const outdated = renewed.find((unit) => linesOf(section('outdated')).includes(unit));
    if (inactive !== undefined) return `${inactive} is not active`;
    if (outdated !== undefined) return `${outdated} still runs the old program`;
    return section('routed') === '' ? 'its proxies have no route to the primary' : undefined;
  });
}
