// Writes the repository's generated files.
import { readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';

export const at = (path) => resolve(import.meta.dirname, '..', path);

export function table(titles, rows) {
  return [titles, titles.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

/** With `--check` it only compares. */
export function writeOrCheck(script, files) {
  for (const [path, text] of Object.entries(files)) {
    if (!process.argv.includes('--check')) writeFileSync(at(path), text);
    else if (readFileSync(at(path), 'utf8') !== text) {
      console.error(`${path} is out of date; run npm run ${script}`);
      process.exitCode = 1;
    }
  }
}
