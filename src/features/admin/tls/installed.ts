// Reports and replaces the certificates of this member.
import { ADMIN_ERRORS } from '../../../errors/features/admin.ts';
import { postmasterAtWork } from '../../../postgres/access/processes/find-postmaster.ts';
import { type Deadline, deadlineIn, poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import { type AdminContext, readMemberFiles } from '../admin-member.ts';
import { readText } from '../hardware.ts';
import { replaceFiles, whyNotReplaceable } from '../replace-files.ts';
import type { InstalledCertificate } from '../status.ts';
import { authorityExpiry, certificateDefect, certificatesIn, type KeyPair } from './certificates.ts';
import { servedCertificate } from './served.ts';
import { type Slot, slotsOf } from './slots.ts';

export type NewCertificate = KeyPair & { readonly service: string };

/** The slots that share one certificate file. */
type Group = readonly [Slot, ...Slot[]];

interface ServerCheck {
  /** A service that presents another certificate. */
  readonly outdated?: string | undefined;
  /** Why it is unknown what one of them presents. */
  readonly unchecked?: string | undefined;
}

const LOADED_MS = 20_000;
const POLL_MS = 100;

export async function installedCertificates(context: AdminContext): Promise<readonly InstalledCertificate[]> {
  return Promise.all(
    groupsOf(await slotsOf(context)).map(async (group) => {
      const [{ certFile, keyFile }] = group;
      const [certificate, key] = await Promise.all([certFile, keyFile].map(readText));
      const pair = { certificate: certificate ?? '', key: key ?? '' };
      const unreadable = certificate === undefined ? certFile : key === undefined ? keyFile : undefined;
      const defect = unreadable === undefined ? await defectOf(pair, group) : `the agent cannot read ${unreadable}`;
      const authorities = await Promise.all(group.flatMap(({ caFile }) => caFile ?? []).map(readText));
      const { outdated, unchecked } = await checkServers(context, pair, group);
      return {
        services: group.map(({ service }) => service),
        certfile: certFile,
        keyfile: keyFile,
        // The file may contain the key too.
        certificate: certificatesIn(pair.certificate).join(''),
        hosts: hostsOf(group),
        ca_expires_at: authorityExpiry(pair.certificate, authorities.join('\n')),
        defect: defect ?? (outdated && 'the server has not loaded it'),
        unchecked,
        blocker: await blockerOf(group),
      };
    }),
  );
}

/** Checks all certificates before it writes any, and waits until the servers use them. Throws Refusal. */
export async function installCertificates(
  context: AdminContext,
  offered: readonly NewCertificate[],
  isDryRun: boolean,
): Promise<void> {
  const { name, member, clock, signal } = context;
  const groups = groupsOf(await slotsOf(context));
  const texts = new Map<string, string>();
  const installed: { readonly pair: KeyPair; readonly group: Group }[] = [];
  for (const { service, ...pair } of offered) {
    const group = groups.find((slots) => slots.some((slot) => slot.service === service));
    const reason =
      group === undefined ? 'the member does not use one' : ((await blockerOf(group)) ?? (await defectOf(pair, group)));
    if (group === undefined || reason !== undefined)
      throw new Refusal(ADMIN_ERRORS.certificateRefused({ name, service, reason: reason ?? '' }));
    const [{ certFile, keyFile }] = group;
    const chain = certificatesIn(pair.certificate).join('');
    texts.set(keyFile, pair.key).set(certFile, certFile === keyFile ? chain + pair.key : chain);
    installed.push({ pair, group });
  }
  await readMemberFiles(name, member.configPaths);
  if (isDryRun) return;
  await replaceFiles(texts);
  member.reload();
  const deadline = deadlineIn(clock, LOADED_MS, signal);
  for (const { pair, group } of installed) await awaitServed(context, pair, group, deadline);
}

async function awaitServed(context: AdminContext, pair: KeyPair, group: Group, deadline: Deadline): Promise<void> {
  const { name } = context;
  let last: ServerCheck = {};
  const look = async (): Promise<true | undefined> => {
    last = await checkServers(context, pair, group);
    return (last.outdated ?? last.unchecked) === undefined || undefined;
  };
  if (await poll(look, POLL_MS, deadline)) return;
  throw new Refusal(
    last.outdated === undefined
      ? ADMIN_ERRORS.certificateUnchecked({ name, reason: last.unchecked ?? '' })
      : ADMIN_ERRORS.cannotReload({ name, detail: `${last.outdated} still presents its old certificate` }),
  );
}

function groupsOf(slots: readonly Slot[]): readonly Group[] {
  return slots.flatMap((slot, index) => {
    const isSame = ({ certFile }: Slot): boolean => certFile === slot.certFile;
    if (slots.findIndex(isSame) !== index) return [];
    const others = slots.slice(index + 1).filter(isSame);
    const isKeyShared = slots.some((other) => isSame(other) !== (other.keyFile === slot.keyFile));
    const blocker = isKeyShared ? 'its certificate and key are combined with other files elsewhere' : slot.blocker;
    return [[{ ...slot, blocker }, ...others] as const];
  });
}

function hostsOf(group: Group): readonly string[] {
  return [...new Set(group.flatMap(({ hosts = [] }) => hosts))];
}

async function defectOf(pair: KeyPair, group: Group): Promise<string | undefined> {
  const expected = { hosts: hostsOf(group), authorities: undefined, now: new Date() };
  const passphrase = group.find((slot) => slot.passphrase !== undefined)?.passphrase;
  const defect = certificateDefect(pair, expected, passphrase);
  if (defect !== undefined) return defect;
  for (const caFile of new Set(group.flatMap((slot) => slot.caFile ?? []))) {
    const untrusted = certificateDefect(pair, { ...expected, authorities: (await readText(caFile)) ?? '' }, passphrase);
    if (untrusted !== undefined) return `${untrusted}, according to ${caFile}`;
  }
  return undefined;
}

async function blockerOf([{ certFile, keyFile, blocker }]: Group): Promise<string | undefined> {
  const obstacle = blocker ?? (await whyNotReplaceable(certFile)) ?? (await whyNotReplaceable(keyFile));
  if (obstacle !== undefined) return obstacle;
  const [certificate = '', key = ''] = await Promise.all([certFile, keyFile].map(readText));
  if (certificatesIn(certificate).length === 0 || !key.includes('PRIVATE KEY'))
    return 'its files do not hold a certificate and a key';
  return key.includes('ENCRYPTED') ? 'its key is encrypted' : undefined;
}

/** A PostgreSQL that is stopped will read the file when it starts. */
async function checkServers({ member }: AdminContext, { certificate }: KeyPair, group: Group): Promise<ServerCheck> {
  const wanted = certificatesIn(certificate)[0]?.fingerprint256;
  const answers = await Promise.all(
    group.map(async ({ service, server }) => {
      if (server === undefined) return [];
      const served = await servedCertificate(server);
      const isStopped =
        served === undefined && server.isPostgres === true && postmasterAtWork(member.dataDir) === undefined;
      return isStopped ? [] : [{ service, served }];
    }),
  );
  const silent = answers.flat().find(({ served }) => served === undefined);
  return {
    outdated: answers.flat().find(({ served }) => served !== undefined && served.fingerprint256 !== wanted)?.service,
    unchecked: silent && `${silent.service} did not answer with TLS`,
  };
}
