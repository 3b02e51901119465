// A whole machine of a namespace cluster: a member and an etcd member that share a host, a disk and a clock.
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Cluster } from '../cluster/cluster.ts';
import type { Member } from '../../src/local/cluster/member.ts';
import type { EtcdMember } from '../../src/local/etcd/etcd-member.ts';
import type { NamespaceHost } from '../network/namespaces.ts';
import { AS_POSTGRES } from '../../src/local/process/postgres-account.ts';
import { until } from '../../src/local/wait.ts';
import { LoopDisk } from './loop-disk.ts';

/** The `dataDir` option of a cluster whose members get a disk of their own. */
export const DATA_DIR_ON_DISK = 'disk/data';
const DISK_MIB = 900;
export const FAKETIME = '/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1';

export function canFakeTime(): boolean {
  return existsSync(FAKETIME);
}

/** libfaketime leaves two files in /dev/shm for each killed process. */
export function removeFakeTimeFiles(): void {
  for (const file of readdirSync('/dev/shm')) {
    const pid = /^(?:sem\.)?faketime_\w+_(\d+)$/.exec(file)?.[1];
    if (pid !== undefined && !existsSync(`/proc/${pid}`)) rmSync(join('/dev/shm', file), { force: true });
  }
}

/** Mounts a disk for each member. Prepare the cluster with `namespaces` and `DATA_DIR_ON_DISK`. */
export function machinesOf(cluster: Cluster): readonly Machine[] {
  return cluster.network.hosts.map((host, index) => {
    const member = cluster.members[index];
    const etcd = cluster.etcd.members[index];
    if (member === undefined || etcd === undefined) throw new Error(`${host.namespace} has no member`);
    return new Machine(host, member, etcd);
  });
}

export class Machine {
  readonly host: NamespaceHost;
  readonly member: Member;
  readonly etcd: EtcdMember;
  readonly disk: LoopDisk;
  /** Whether the next agent uses the clock that `setClock` moves. */
  usesFakeClock = false;
  readonly #clockFile: string;
  #isDamaged = false;
  #isRepairing = false;

  constructor(host: NamespaceHost, member: Member, etcd: EtcdMember) {
    this.host = host;
    this.member = member;
    this.etcd = etcd;
    const options = { sizeMiB: DISK_MIB, isKept: true };
    this.disk = new LoopDisk(`${member.dir}.img`, dirname(member.dataDir), 'postgres', options);
    this.#clockFile = join(member.dir, 'clock');
    this.setClock(0);
  }

  /** Starts the agent as `postgres`, unless it is running. */
  startAgent(): void {
    // With its disk unmounted, the member would start as a new one.
    if (this.#isRepairing || this.member.isRunning) return;
    // Preload after the switch of user, or the agent could not open the files that libfaketime created as root.
    const clock = [
      `LD_PRELOAD=${FAKETIME}`,
      `FAKETIME_TIMESTAMP_FILE=${this.#clockFile}`,
      'FAKETIME_DONT_FAKE_MONOTONIC=1',
      'FAKETIME_CACHE_DURATION=1',
    ];
    this.member.start([], [...AS_POSTGRES, 'env', `HOME=${this.member.dir}`, ...(this.usesFakeClock ? clock : [])]);
  }

  powerOn(): void {
    if (this.#isRepairing) return;
    this.etcd.start();
    this.startAgent();
  }

  async powerOff(): Promise<void> {
    await this.host.group.kill();
    await until(`${this.member.name} is powered off`, () => !this.member.isRunning && !this.etcd.isRunning);
  }

  /** Moves the wall clock, which the agent notices within a second. */
  setClock(aheadSeconds: number): void {
    writeFileSync(this.#clockFile, `${aheadSeconds < 0 ? '' : '+'}${aheadSeconds}\n`);
  }

  /** Makes the file system read-only, as the kernel does after an error. */
  async damageDisk(): Promise<void> {
    this.#isDamaged = true;
    await this.disk.makeReadOnly();
  }

  /** Frees the space of a full disk. For a read-only disk, `repairDisk` does that. */
  emptyDisk(): void {
    if (!this.#isDamaged) this.disk.unfill();
  }

  /** Powers off, checks the file system and powers on. Does nothing if the disk is not damaged. */
  async repairDisk(): Promise<void> {
    if (!this.#isDamaged || this.#isRepairing) return;
    this.#isRepairing = true;
    try {
      await this.powerOff();
      await this.disk.repair();
      this.disk.unfill();
      this.#isDamaged = false;
    } finally {
      this.#isRepairing = false;
    }
    this.powerOn();
  }
}
