// Keeps apt from replacing the libraries of a running PostgreSQL, and records the updates that wait.
import { UPDATE_PATHS } from '../../system/pending-updates.ts';
import { shellFile } from '../../system/shell-file.ts';
import type { Blueprint } from './blueprint.ts';
import { GENERATED, type ManagedFile, publicFile } from './managed-file.ts';
import { stateDirOf, UNITS } from './layout.ts';
import { collationRecordPath } from '../../postgres/jobs/collations/collation-record.ts';
import { recordField, textField } from '../../core/layout/fields.ts';

export const APT_CONFIG = '/etc/apt/apt.conf.d/60kornak';
const LIBC_HOOK = '/etc/kornak/libc-upgrade.sh';

/** Packages for one major version, such as postgresql-15, postgresql-15-cron and timescaledb-2-postgresql-15. */
export const VERSIONED_PACKAGE = '(.+-)?postgresql-(.+-)?[0-9]+(-.+)?$';

export function aptFiles({ spec, fixed }: Blueprint): readonly ManagedFile[] {
  const others = [...(spec.adopt?.packages ?? []), ...spec.extensions.flatMap(({ packages }) => packages)]
    .filter((name) => !new RegExp(`^${VERSIONED_PACKAGE}`).test(name))
    .map((name) => `${name.replaceAll(/[.+]/g, '[$&]')}$`);
  // A hook that fails would fail apt.
  const hook = `{ "bash ${UPDATE_PATHS.hook} || true"; };`;
  const config = [
    `// ${GENERATED}`,
    '// A running PostgreSQL may be unable to load updated libraries. Use "kornakctl setup update".',
    'Unattended-Upgrade::Package-Blacklist {',
    ...[VERSIONED_PACKAGE, ...new Set(others)].map((pattern) => `  "${pattern}";`),
    '};',
    '// For the warnings about security updates and reboots that wait.',
    'APT::Periodic::Update-Package-Lists "1";',
    `APT::Update::Post-Invoke-Success ${hook}`,
    `DPkg::Post-Invoke ${hook}`,
    '// A new version of the C library may sort text differently.',
    `DPkg::Pre-Install-Pkgs { "bash ${LIBC_HOOK} before || true"; };`,
    `DPkg::Post-Invoke { "bash ${LIBC_HOOK} after || true"; };`,
  ];
  const stateDir =
    textField(recordField(spec.adopt?.member, 'kornak'), 'state_dir') ?? stateDirOf(fixed['postgresql.data_dir']);
  const libcHook = shellFile('setup/render/libc-upgrade.sh', {
    RECORD: collationRecordPath({ stateDir }),
    STOPPED: '/run/kornak-setup.libc',
    UNIT: UNITS.agent,
  });
  const recorder = shellFile('setup/render/record-updates.sh', {
    RECORD: UPDATE_PATHS.record,
    REBOOT_REQUIRED: UPDATE_PATHS.rebootRequired,
    REBOOT_SINCE: UPDATE_PATHS.rebootSince,
  });
  return [
    publicFile(UPDATE_PATHS.hook, recorder),
    publicFile(LIBC_HOOK, libcHook),
    publicFile(APT_CONFIG, `${config.join('\n')}\n`),
  ];
}
