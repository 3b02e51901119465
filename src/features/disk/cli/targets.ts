// Finds the members whose reserve can be released. etcd and any agent may be down, so it combines every source of addresses.
import { existsSync } from 'node:fs';
import type { Client } from '../../../client/client.ts';
import { readEndpoints } from '../../../client/connect/endpoints.ts';
import { readCtlDocument } from '../../../client/ctl-config.ts';
import { callFeature, isUnsupported } from '../../../client/feature-client.ts';
import { findMembers, memberAt, requireMembers } from '../../../client/members/find.ts';
import { absentMembers } from '../../../client/members/roles.ts';
import { mapAt } from '../../../config/sources/config-document.ts';
import { hostPortText } from '../../../config/values/address.ts';
import { textField } from '../../../core/layout/fields.ts';
import { slotNameOf } from '../../../core/basics/slot-name.ts';
import type { Member } from '../../../core/model/cluster.ts';
import { DISK_ERRORS } from '../../../errors/features/disk.ts';
import { Refusal } from '../../../system/refusal.ts';
import { DISK_API, type Release } from '../api.ts';
import { releaseReserves } from '../reserve-file.ts';
import type { Directories } from '../reserve-places.ts';

export interface Targets {
  readonly names: readonly string[];
  /** False if the cluster may have more members. */
  readonly isComplete: boolean;
  readonly release: (name: string, isDryRun: boolean) => Promise<Release>;
}

/** The StateDirectory of kornak.service. */
const SERVICE_DIR = '/var/lib/kornak-agent';
const RELEASE_MS = 30_000;

type OwnMember = Directories & { readonly name: string };

export async function findTargets(
  cluster: string,
  { configFile, local = false }: { readonly configFile: string | undefined; readonly local?: boolean },
  client: Client,
): Promise<Targets> {
  const own = cluster === client.scope ? await ownMember(configFile) : undefined;
  const here = own === undefined ? [] : [memberAt(own.name, client.ownApiUrl ?? '')];
  if (local && own === undefined)
    throw new Refusal(DISK_ERRORS.notReleased({ member: 'a member', detail: `this machine has none of ${cluster}` }));
  if (local) return { ...targetsAmong(here, own, client), isComplete: true };
  const found = await findMembers(cluster, client, []);
  const installed = await installedMembers(cluster, client);
  const view = found.reading?.view;
  const members = [
    ...found.members,
    ...installed,
    ...here,
    ...(view === undefined ? [] : absentMembers(view).map((name) => memberAt(name, view.failsafe.value?.[name] ?? ''))),
  ].filter(({ name }, index, all) => !all.slice(0, index).some((it) => [it.name, slotNameOf(it.name)].includes(name)));
  requireMembers({ ...found, members });
  return { ...targetsAmong(members, own, client), isComplete: found.isComplete || installed.length > 0 };
}

/** If the agent on this machine does not answer, this process empties the files. */
function targetsAmong(
  members: readonly Member[],
  own: OwnMember | undefined,
  client: Client,
): Omit<Targets, 'isComplete'> {
  return {
    names: members.map(({ name }) => name).toSorted(),
    async release(name, isDryRun) {
      const call = { ...DISK_API.release, body: isDryRun ? { dry_run: true } : {}, budgetMs: RELEASE_MS };
      try {
        return await callFeature(client, members.find((it) => it.name === name) ?? memberAt(name, ''), call);
      } catch (error) {
        const local = name === own?.name ? await releaseReserves(own, isDryRun) : { reserves: [] };
        if (local.reserves.length > 0 || isUnsupported(error)) return local;
        throw error;
      }
    },
  };
}

/** Setup gives every node the same scheme and port. */
async function installedMembers(cluster: string, { ownApiUrl = '' }: Client): Promise<readonly Member[]> {
  if (!URL.canParse(ownApiUrl)) return [];
  const { protocol, port } = new URL(ownApiUrl);
  // A damaged file must not stop the release. The other sources remain.
  const endpoints = await readEndpoints(cluster).catch(() => undefined);
  return (endpoints?.nodes ?? []).map(({ name, address }) =>
    memberAt(name, `${protocol}//${hostPortText({ host: address, port: Number(port) })}/patroni`),
  );
}

/** The member whose file kornakctl reads, if it is on this machine. */
async function ownMember(configFile: string | undefined): Promise<OwnMember | undefined> {
  const { document } = await readCtlDocument({ configFile, dcsUrl: undefined, isInsecure: false }, process.env);
  const name = textField(document.map, 'name');
  const dataDir = textField(mapAt(document, ['postgresql']), 'data_dir')?.replace(/\/+$/, '');
  if (name === undefined || dataDir === undefined) return undefined;
  const stateDir = textField(mapAt(document, ['kornak']), 'state_dir') ?? `${dataDir}.kornak`;
  return [dataDir, stateDir].some(existsSync) ? { name, dataDir, stateDir, serviceDir: SERVICE_DIR } : undefined;
}
