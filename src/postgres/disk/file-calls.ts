// The file system calls of the disk helper, in two forms.
import * as fs from 'node:fs';
import { promisify } from 'node:util';

type Result<T> = T | Promise<T>;

export interface FileCalls {
  open(path: string, flags: number, mode: number): Result<number>;
  write(file: number, bytes: Buffer): Result<unknown>;
  close(file: number): Result<void>;
  fchown(file: number, uid: number, gid: number): Result<void>;
  stat(path: string): Result<fs.Stats>;
  lstat(path: string): Result<fs.Stats>;
  statfs(path: string): Result<fs.StatsFs>;
  readdir(path: string): Result<string[]>;
  readFile(path: string, encoding: BufferEncoding): Result<string>;
}

/** Each call runs in the thread pool, so one that hangs delays no other. */
export const POOLED_CALLS: FileCalls = {
  open: promisify(fs.open),
  write: promisify(fs.write),
  close: promisify(fs.close),
  fchown: promisify(fs.fchown),
  stat: promisify(fs.stat),
  lstat: promisify(fs.lstat),
  statfs: promisify(fs.statfs),
  readdir: promisify(fs.readdir),
  readFile: promisify(fs.readFile),
};

/** Each call blocks its thread. That saves two wake-ups, which cost more than the call. */
export const BLOCKING_CALLS: FileCalls = {
  open: fs.openSync,
  write: fs.writeSync,
  close: fs.closeSync,
  fchown: fs.fchownSync,
  stat: fs.statSync,
  lstat: fs.lstatSync,
  statfs: fs.statfsSync,
  readdir: fs.readdirSync,
  readFile: fs.readFileSync,
};
