// What git knows about the code under test. The record of last passes is no part of that code.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './step.mjs';

export const LAST_PASSES = 'test/long/last-passes.txt';
const ONLY_CODE = ['--', '.', `:(exclude)${LAST_PASSES}`];

/** Returns undefined if git fails, or if this is a copy of the sources and not a checkout. */
export function git(...args) {
  if (!existsSync(join(root, '.git'))) return undefined;
  const { status, stdout } = spawnSync('git', ['--no-optional-locks', ...args], { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : undefined;
}

export const isDirty = () => git('status', '--porcelain', '--untracked-files=normal', ...ONLY_CODE) !== '';

export const hasCodeOfHead = (commit) =>
  commit !== undefined && git('diff', '--quiet', commit, 'HEAD', ...ONLY_CODE) !== undefined;

export const isAncestor = (older, newer) => git('merge-base', '--is-ancestor', older, newer) !== undefined;

/** A commit that was rebased unchanged is in the history too. One that git lacks is not. */
export const isInHistory = (commit) =>
  commit !== undefined && git('rev-list', '--count', '--left-only', '--cherry-pick', `${commit}...HEAD`) === '0';

/** Makes a question about a commit cost one call of git, however many results name that commit. */
export function perCommit(ask) {
  const answers = new Map();
  return (commit) => {
    if (!answers.has(commit)) answers.set(commit, ask(commit));
    return answers.get(commit);
  };
}
