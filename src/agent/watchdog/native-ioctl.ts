// Calls the C library, because Node.js has no ioctl. It is needed only for a watchdog device.
import type { LibraryHandle } from 'koffi';
import { failed, type Result, succeeded } from '../../core/basics/result.ts';

export interface WatchdogIoctl {
  /** The device can be closed without resetting the machine (the "magic close"). */
  canDisarm(fd: number): boolean;
  /** Sets the timeout in seconds. Returns the value that the device chose, or undefined if it refused. */
  setTimeout(fd: number, timeoutS: number): number | undefined;
}

/** From linux/watchdog.h. Most architectures share these numbers; the others are not supported. */
const GET_SUPPORT = 0x80285700;
const SET_TIMEOUT = 0xc0045706;
const GET_TIMEOUT = 0x80045707;
const MAGIC_CLOSE = 0x0100;
const INFO_BYTES = 40;
const ARCHITECTURES: readonly string[] = ['x64', 'ia32', 'arm64', 'arm', 'riscv64', 'loong64', 's390x'];

type Call = (fd: number, request: number, argument: Buffer) => number;

export async function loadIoctl(): Promise<Result<WatchdogIoctl>> {
  if (process.platform !== 'linux') return failed('watchdog devices are supported on Linux only');
  if (!ARCHITECTURES.includes(process.arch)) return failed(`watchdog devices are not supported on ${process.arch}`);
  try {
    const { default: koffi } = await import('koffi');
    const library: LibraryHandle = koffi.load(null);
    return succeeded(ioctlBy(library.func('int ioctl(int fd, unsigned long request, void *argument)') as Call));
  } catch (error) {
    const why = error instanceof Error ? (error.message.split('\n')[0] ?? '') : String(error);
    return failed(`the optional package koffi, which is needed for watchdog devices, could not be loaded: ${why}`);
  }
}

function ioctlBy(call: Call): WatchdogIoctl {
  return {
    canDisarm(fd) {
      const info = Buffer.alloc(INFO_BYTES);
      return call(fd, GET_SUPPORT, info) === 0 && (info.readUInt32LE(0) & MAGIC_CLOSE) !== 0;
    },
    setTimeout(fd, timeoutS) {
      const value = Buffer.alloc(4);
      value.writeInt32LE(timeoutS);
      if (call(fd, SET_TIMEOUT, value) !== 0) return undefined;
      return call(fd, GET_TIMEOUT, value) === 0 ? value.readInt32LE(0) : undefined;
    },
  };
}
