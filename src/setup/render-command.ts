// `kornakctl setup render`: every host's files, for another tool to install. It contacts no host.
import { existsSync } from 'node:fs';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { yamlLines } from '../config/yaml/yaml-text.ts';
import type { Terminal } from '../ctl/terminal/terminal.ts';
import { SECRETS_ERRORS } from '../errors/features/secrets.ts';
import { SETUP_ERRORS } from '../errors/features/setup.ts';
import { Refusal } from '../system/refusal.ts';
import { readClusterFile } from './cluster-file/read-cluster-file.ts';
import { recipientsOnlyIn } from './cluster-file/secrets-section.ts';
import { completeSecrets } from './credentials/complete-secrets.ts';
import { accessing } from './cluster-file/accessing.ts';
import { secretsDirOf } from './credentials/directory.ts';
import {
  assertAddedBucketIsDecided,
  assertFirewallFollowsHba,
  impliedProtectionNotes,
  newClusterSecrets,
  withImpliedProtection,
} from './credentials/implied-protection.ts';
import { loadSecrets, readCopies, storeSecrets } from './credentials/store.ts';
import { type Blueprint, fixedSettings } from './render/blueprint.ts';
import { checkConfigs } from './render/check-configs.ts';
import { finalBlueprint, hostSetup } from './render/host-setup.ts';

/** That of Debian 12. */
const ASSUMED_VERSION = 15;

export async function render(file: string, out: string, terminal: Terminal): Promise<number> {
  const written = await readClusterFile(file);
  if (existsSync(out) && (await accessing(out, () => readdir(out))).length > 0)
    throw new Refusal(SETUP_ERRORS.outputExists({ path: out }));
  const { hosts } = written;
  const dir = secretsDirOf(file, written.name);
  if (written.recipients.length > 0) {
    // This command has no prompt, so it gives nobody access.
    const names = recipientsOnlyIn(written.recipients, (await readCopies(dir, written)).lastRecipients).join(', ');
    if (names !== '') throw new Refusal(SECRETS_ERRORS.unconfirmedRecipients({ names }));
  }
  const loaded = await loadSecrets(dir, written);
  const stored = new Map([...loaded, ...newClusterSecrets(written, [], loaded)]);
  const spec = withImpliedProtection(written, [], stored);
  assertAddedBucketIsDecided(spec, [], stored);
  assertFirewallFollowsHba(spec);
  const secrets = await completeSecrets({ spec, dir, stored, hosts, now: new Date() });
  const fixed = fixedSettings(spec, spec.postgres.version ?? ASSUMED_VERSION);
  const blueprint = finalBlueprint({ spec, fixed, secrets, hardware: undefined });
  checkConfigs(blueprint);
  await storeSecrets(dir, spec, secrets);
  await accessing(out, () => writeHosts(blueprint, out));
  terminal.out(
    `Wrote the files of ${hosts.map(({ name }) => name).join(', ')} to ${out}. They contain passwords and private keys.`,
  );
  terminal.out(
    `${join(out, 'HOST.yml')} lists a host's packages, the owners of its files, and its services in starting order.`,
  );
  for (const note of impliedProtectionNotes(spec, dir)) terminal.out(note);
  if (spec.postgres.version === undefined)
    terminal.out(`PostgreSQL ${ASSUMED_VERSION} is assumed. Set postgresql.version for another.`);
  terminal.out(
    'When the cluster runs, create the databases and users with "kornakctl setup apply --local NODE", and run "kornakctl tune".',
  );
  return 0;
}

async function writeHosts(blueprint: Blueprint, out: string): Promise<void> {
  for (const host of blueprint.hosts) {
    const { packages, files, units } = hostSetup(host, blueprint);
    await mkdir(join(out, host.name), { recursive: true, mode: 0o700 });
    for (const { path, content, mode } of files) {
      await mkdir(dirname(join(out, host.name, path)), { recursive: true });
      await writeFile(join(out, host.name, path), content, { mode });
    }
    const listed = files.map(({ path, owner, mode }) => ({ path, owner, mode: `0${mode.toString(8)}` }));
    const index = { version: 1, address: host.address, packages, files: listed, services: units };
    await writeFile(join(out, `${host.name}.yml`), `${yamlLines(index)}\n`);
  }
}
