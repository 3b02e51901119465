// The CPU, memory and disk counters of this machine. The kernel serves these files from memory, so a stalled disk cannot block them.
import { readFileSync } from 'node:fs';
import type { HostCounters } from '../counters-schema.ts';

/** Whatever the device's own sector size is. */
const SECTOR_BYTES = 512;

function kernelText(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    // ZFS, Btrfs and network file systems have no block device, and a sandbox can hide /proc.
    return '';
  }
}

function numbersIn(text = ''): readonly number[] {
  return (text.match(/\d+/g) ?? []).map(Number);
}

/** `devices` are given as MAJOR:MINOR. What cannot be read is left out. */
export function hostCounters(devices: readonly string[], read: (path: string) => string = kernelText): HostCounters {
  const disks = devices.flatMap((device) => {
    const fields = numbersIn(read(`/sys/dev/block/${device}/stat`));
    const at = (index: number): number => fields[index] ?? 0;
    const bytes = { read_bytes: at(2) * SECTOR_BYTES, written_bytes: at(6) * SECTOR_BYTES };
    return fields.length === 0
      ? []
      : [{ device, ...bytes, requests: at(0) + at(4), request_ms: at(3) + at(7), busy_ms: at(9) }];
  });
  return { ...cpuTicks(read('/proc/stat')), memory_used_percent: memoryUsed(read('/proc/meminfo')), disks };
}

function cpuTicks(stat: string): Pick<HostCounters, 'cpu_ticks' | 'cpu_busy_ticks'> {
  // The guest times after these fields are already part of the user times.
  const ticks = numbersIn(/^cpu .*/.exec(stat)?.[0]).slice(0, 8);
  const [idle, ioWait] = ticks.slice(3);
  if (idle === undefined || ioWait === undefined) return {};
  const total = ticks.reduce((a, b) => a + b);
  return { cpu_ticks: total, cpu_busy_ticks: total - idle - ioWait };
}

function memoryUsed(meminfo: string): number | undefined {
  const [total, available] = numbersIn(meminfo.match(/^Mem(Total|Available):.*/gm)?.join());
  return total && available !== undefined ? 100 - (100 * available) / total : undefined;
}
