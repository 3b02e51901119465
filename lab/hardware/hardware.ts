// The power, disks and network links of a cluster's members.
import { spawnSync } from 'node:child_process';
import type { Member } from '../../src/local/cluster/member.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type LoopDisk, loopDisksRefused } from '../faults/loop-disk.ts';
import { DATA_DIR_ON_DISK, type Machine, machinesOf } from '../faults/machine.ts';
import { clearPacketFaults, filterPackets, type LinkDamage } from '../faults/packet-filter.ts';
import { namespacesMissing } from '../network/namespaces.ts';

/** The cluster options that `Hardware` needs. A seeded data directory is not synced, so a power cut would destroy it. */
export const HARDWARE_OPTIONS = { namespaces: true, dataDir: DATA_DIR_ON_DISK, seed: false } as const;
/** Drops full-sized packets and lets small ones through. */
export const MTU_HOLE: LinkDamage = { largerThanBytes: 1_450 };

/** Returns why hardware faults are unavailable, or undefined if they work. */
export function hardwareMissing(): string | undefined {
  const absent = ['xfs_io', 'nft'].filter((program) => spawnSync(program, ['-V']).error !== undefined);
  return absent.length > 0 ? `not installed: ${absent.join(', ')}` : (namespacesMissing() ?? loopDisksRefused());
}

export class Hardware {
  readonly #cluster: Cluster;
  readonly #machines: readonly Machine[];

  /** Mounts a disk for each member, so no agent may have been started. Stopping the cluster removes the disks. */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#machines = machinesOf(cluster);
  }

  disk(member: Member): LoopDisk {
    return this.#machine(member).disk;
  }

  /** Afterwards the disks are mounted again, so that a test can read or damage them before `boot`. */
  async cutPower(...members: readonly Member[]): Promise<void> {
    const machines = members.map((member) => this.#machine(member));
    const onAll = (act: (machine: Machine) => Promise<void>) => Promise.all(machines.map(act));
    // Unlike the cgroup freezer, a signal does not wait for a process that is blocked on a frozen disk.
    await onAll(({ host }) => host.group.signalAll('SIGSTOP'));
    await onAll(({ host }) => this.#cluster.network.setCable(host, false));
    await onAll(({ disk }) => disk.break());
    await onAll((machine) => machine.powerOff());
    await onAll(({ disk }) => disk.remount());
  }

  /** Starts etcd and the agent on each member's machine, unless they are running. */
  async boot(...members: readonly Member[]): Promise<void> {
    await this.bootWithoutAgent(...members);
    for (const member of members) this.#machine(member).startAgent();
  }

  async bootWithoutAgent(...members: readonly Member[]): Promise<void> {
    for (const { host, etcd } of members.map((member) => this.#machine(member))) {
      await this.#cluster.network.setCable(host, true);
      etcd.start();
    }
  }

  /** Packets are dropped where they arrive, so the sender gets no error. The lab's clients are not affected. */
  async damageLink(from: Member, to: Member, damage: LinkDamage): Promise<void> {
    await filterPackets(to.host, { kind: 'from', address: from.host.address, damage });
  }

  /** Damages both directions between this member and every other. */
  async damageLinks(member: Member, damage: LinkDamage): Promise<void> {
    for (const other of this.#cluster.others(member)) {
      await this.damageLink(member, other, damage);
      await this.damageLink(other, member, damage);
    }
  }

  async repairLinks(): Promise<void> {
    for (const { host } of this.#machines) await clearPacketFaults(host);
  }

  #machine(member: Member): Machine {
    const found = this.#machines.find((machine) => machine.member === member);
    if (found === undefined) throw new Error(`${member.name} is not a member of this cluster`);
    return found;
  }
}
