// What the generators share.
import { resolve } from 'node:path';

export const at = (path) => resolve(import.meta.dirname, '..', path);

export function table(titles, rows) {
  return [titles, titles.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
