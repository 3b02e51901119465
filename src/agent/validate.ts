// kornak --validate-config
import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findBinDir } from '../config/checks/find-bin-dir.ts';
import { type Finding, finding, formatFinding } from '../config/finding.ts';
import type { Loaded } from '../config/load.ts';
import { withoutMemberSecrets } from '../config/settings/secrets.ts';
import { postgresqlOf, withShared } from '../config/sources/with-shared.ts';
import { type ValidateArguments, validateConfig } from '../config/validate-config.ts';
import { yamlBlock } from '../config/yaml/yaml-text.ts';
import { ServedAddress } from '../postgres/access/processes/served-address.ts';
import type { Arguments } from './arguments.ts';
import { readUnfinishedMark } from './prepare.ts';
import { accountFor } from './run-as.ts';
import { LiveConfig } from './settings/live-config.ts';
import { tryLayers } from './settings/try-layers.ts';
import { SystemClock } from './system-clock.ts';

const SECTIONS = { local: ['postgresql'], shared: ['bootstrap', 'dcs', 'postgresql'] } as const;

/** The exit code. */
export async function validate(wanted: Extract<Arguments, { kind: 'validate' }>): Promise<number> {
  const { findings, document } = await validated(wanted);
  for (const found of findings) process.stderr.write(`${found.severity}: ${formatFinding(found)}\n`);
  if (findings.some(({ severity }) => severity === 'error')) return 1;
  if (wanted.prints) process.stdout.write(yamlBlock(withoutMemberSecrets(document.map)));
  return 0;
}

export async function validated(wanted: Omit<ValidateArguments, 'env'>): Promise<Loaded> {
  const loaded = await validateConfig({ ...wanted, env: process.env }, readUnfinishedMark);
  // If the parameters cannot be checked, the other findings already contain the cause.
  const ofParameters = await parameterFindings(loaded, wanted.isStrict ? 'error' : 'warning').catch(() => []);
  return { ...loaded, findings: [...loaded.findings, ...sharedFindings(loaded), ...ofParameters] };
}

/** Problems with the keys that bootstrap.dcs.postgresql sets for every member, such as callbacks. */
function sharedFindings({ config, document }: Loaded): readonly Finding[] {
  if (config?.bootstrap === undefined) return [];
  const { warnings } = withShared(document, postgresqlOf(config.bootstrap.dcs), false);
  return warnings.map((reason) =>
    finding({ kind: 'invalidValue', path: ['bootstrap', 'dcs'], reason, severity: 'warning' }),
  );
}

/** Checks each parameter with the installed PostgreSQL, without starting or querying a server. */
async function parameterFindings(
  { config, document, place }: Loaded,
  severity: Finding['severity'],
): Promise<readonly Finding[]> {
  if (config === undefined) return [];
  const live = new LiveConfig(document, config.bootstrap?.dcs ?? {});
  const { dataDir } = config.postgresql;
  const machine = { dataDir, binDir: await findBinDir(live.now.postgresql, process.env), runAs: accountFor(dataDir) };
  const stateDir = await mkdtemp(join(tmpdir(), 'kornak-validate-'));
  try {
    await chmod(stateDir, 0o711);
    const around = {
      ...machine,
      stateDir,
      served: new ServedAddress(),
      clock: new SystemClock(),
      log: { log: () => undefined },
    };
    const { corrected } = await tryLayers(live, around, {
      asked: live.sources.layers,
      depth: 'first',
      dir: join(stateDir, 'trial'),
    });
    return (['local', 'shared'] as const).flatMap((which) =>
      (corrected[which] ?? [])
        .filter(({ means }) => means !== 'rules')
        .map(({ text }) => {
          const [name = '', ...reason] = text.split(': ');
          const path = [...SECTIONS[which], 'parameters', name];
          return finding({
            kind: 'invalidParameter',
            path,
            reason: reason.join(': '),
            location: place(path),
            severity,
          });
        }),
    );
  } finally {
    await rm(stateDir, { recursive: true, force: true });
  }
}
