// Runs the user's editor and pager.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { decodeText } from '../../system/decode-text.ts';
import { Refusal } from '../../system/refusal.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';

/** Returns the text after the editor has exited. */
export function edited(text: string, name: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'kornakctl-'));
  const file = join(folder, name);
  try {
    writeFileSync(file, text, { mode: 0o600 });
    const chosen = process.env['EDITOR'] ?? '';
    const ended = ran(chosen === '' ? ['editor', 'vi'] : [chosen], file);
    if (ended === undefined) throw new Refusal(CTL_ERRORS.noEditor());
    if (ended !== 0) throw new Refusal(CTL_ERRORS.editorFailed({ status: ended }));
    return decodeText(readFileSync(file), 'the edited file');
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Runs the first program that exists and returns its exit code. A program may include arguments, as EDITOR can. */
function ran(programs: readonly string[], file: string): number | undefined {
  for (const program of programs) {
    const [name = '', ...args] = program.trim().split(/\s+/);
    const { error, status } = spawnSync(name, [...args, file], { stdio: 'inherit' });
    if (error === undefined) return status ?? 1;
  }
  return undefined;
}

/** Returns false if no pager could be started. */
export function paged(text: string): boolean {
  const chosen = process.env['PAGER'] ?? '';
  const env = { ...process.env, LESS: process.env['LESS'] ?? 'FRX' };
  return (chosen === '' ? ['less', 'more'] : [chosen]).some((program) => {
    const [name = '', ...args] = program.trim().split(/\s+/);
    const stdio: ['pipe', 'inherit', 'inherit'] = ['pipe', 'inherit', 'inherit'];
    return spawnSync(name, args, { input: `${text}\n`, stdio, env }).error === undefined;
  });
}
