import { accessSync, closeSync, constants, openSync, statSync, writeSync } from 'node:fs';
import type { Result } from '../../core/basics/result.ts';
import { codeOf } from '../../core/basics/thrown.ts';
import type { WatchdogState } from '../../core/model/watchdog.ts';
import type { Watchdog } from '../../ports/watchdog.ts';
import type { WatchdogIoctl } from './native-ioctl.ts';

export interface WatchdogDevice {
  readonly device: string;
  /** `testing` writes the commands to a file or FIFO instead of a device. */
  readonly driver: 'default' | 'testing';
}

interface Open extends WatchdogDevice {
  readonly fd: number;
  readonly timeoutS: number;
  readonly requestedS: number;
  readonly canDisarm: boolean;
}

export interface DeviceWatchdogParts {
  /** The device in the current configuration. */
  readonly wanted: () => WatchdogDevice;
  readonly ioctl: () => Promise<Result<WatchdogIoctl>>;
  readonly note: (text: string) => void;
}

/** A device that could not be armed is tried again after this time. */
const TRY_AGAIN_MS = 10_000;
const BUSY_CODES: ReadonlySet<string> = new Set(['EBUSY', 'ETXTBSY']);

type Unusable = Extract<WatchdogState, { kind: 'unusable' }>;

export class DeviceWatchdog implements Watchdog {
  readonly #parts: DeviceWatchdogParts;
  #open: Open | undefined;
  #refused: { readonly state: Unusable; readonly atMs: number } | undefined;

  constructor(parts: DeviceWatchdogParts) {
    this.#parts = parts;
  }

  state(): WatchdogState {
    const { device } = this.#parts.wanted();
    const open = this.#open;
    // Report the open device even if another is now configured: only an armed device gets keepalives and is disarmed.
    if (open !== undefined) return armedState(open);
    if (this.#refused !== undefined && performance.now() - this.#refused.atMs < TRY_AGAIN_MS)
      return this.#refused.state;
    const why = whyNotWritable(device);
    return why === undefined ? { kind: 'idle' } : { kind: 'unusable', why };
  }

  async arm(timeoutS: number): Promise<WatchdogState> {
    const wanted = this.#open ?? this.#parts.wanted();
    const ioctl = wanted.driver === 'testing' ? undefined : await this.#parts.ioctl();
    if (ioctl?.kind === 'failed') return this.#refuse(ioctl.why);
    try {
      this.#open = setTimeoutOn(this.#open?.fd ?? openDevice(wanted), wanted, timeoutS, ioctl?.value);
    } catch (error) {
      if (BUSY_CODES.has(reason(error))) {
        const why = `${wanted.device} is in use by another process (${reason(error)}); stop that process, and it is armed automatically`;
        return this.#refuse(why, { isBusy: true });
      }
      return this.#refuse(`${wanted.device} cannot be opened: ${reason(error)}`);
    }
    return this.#settle(this.#open, timeoutS);
  }

  /** A device that chose a longer timeout than requested would reset the machine too late. */
  #settle({ device, canDisarm, timeoutS: actualS }: Open, wantedS: number): WatchdogState {
    if (!(actualS >= 1 && actualS <= wantedS)) {
      this.disarm();
      return this.#refuse(`${device} cannot be set to ${wantedS} s`);
    }
    if (!canDisarm) this.#parts.note(`${device} cannot be disarmed: closing it will reset the machine`);
    this.#refused = undefined;
    this.keepAlive();
    return this.state();
  }

  keepAlive(): string | undefined {
    return this.#write('1');
  }

  disarm(): WatchdogState {
    const open = this.#open;
    if (open === undefined) return { kind: 'idle' };
    if (!open.canDisarm)
      this.#parts.note(`${open.device} was closed without being disarmed; it will reset the machine`);
    this.#write(open.canDisarm ? 'V' : '1');
    this.#open = undefined;
    try {
      closeSync(open.fd);
    } catch (error) {
      this.#parts.note(`could not close ${open.device}: ${reason(error)}`);
    }
    return this.state();
  }

  #write(text: string): string | undefined {
    if (this.#open === undefined) return 'it is not open';
    try {
      writeSync(this.#open.fd, text);
      return undefined;
    } catch (error) {
      return reason(error);
    }
  }

  #refuse(why: string, more: Pick<Unusable, 'isBusy'> = {}): WatchdogState {
    if (this.#refused?.state.why !== why) this.#parts.note(`the watchdog cannot be used: ${why}`);
    this.#refused = { state: { kind: 'unusable', why, ...more }, atMs: performance.now() };
    return this.#refused.state;
  }
}

function openDevice({ device, driver }: WatchdogDevice): number {
  // Opening a FIFO write-only would wait for a reader, and block the agent.
  const mode = driver === 'testing' ? constants.O_RDWR | constants.O_APPEND : constants.O_WRONLY;
  return openSync(device, mode | constants.O_NONBLOCK);
}

function setTimeoutOn(fd: number, wanted: WatchdogDevice, timeoutS: number, ioctl: WatchdogIoctl | undefined): Open {
  if (ioctl === undefined) {
    writeSync(fd, `Ctimeout=${timeoutS}\n`);
    return { ...wanted, fd, timeoutS, requestedS: timeoutS, canDisarm: true };
  }
  const actualS = ioctl.setTimeout(fd, timeoutS) ?? Number.POSITIVE_INFINITY;
  return { ...wanted, fd, timeoutS: actualS, requestedS: timeoutS, canDisarm: ioctl.canDisarm(fd) };
}

function armedState({ timeoutS, requestedS }: Open): WatchdogState {
  return timeoutS === requestedS ? { kind: 'armed', timeoutS } : { kind: 'armed', timeoutS, requestedS };
}

function whyNotWritable(device: string): string | undefined {
  try {
    // Most machines have no device. This runs several times a second, and an exception costs more than the call.
    if (statSync(device, { throwIfNoEntry: false }) === undefined) return `${device} cannot be written: ENOENT`;
    accessSync(device, constants.W_OK);
    return undefined;
  } catch (error) {
    return `${device} cannot be written: ${reason(error)}`;
  }
}

function reason(error: unknown): string {
  return codeOf(error) ?? String(error);
}
