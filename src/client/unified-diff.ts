import { structuredPatch } from 'diff/lib/patch/create.js';

/** The lines of a unified diff as patronictl prints it, without file names. Empty if the texts are equal. */
export function unifiedDiff(before: string, after: string): readonly string[] {
  const { hunks } = structuredPatch('', '', terminated(before), terminated(after), '', '', { context: 3 });
  const body = hunks.flatMap(({ oldStart, oldLines, newStart, newLines, lines }) => [
    `@@ -${range(oldStart, oldLines)} +${range(newStart, newLines)} @@`,
    ...lines,
  ]);
  return body.length === 0 ? [] : ['--- ', '+++ ', ...body];
}

function terminated(text: string): string {
  return text === '' || text.endsWith('\n') ? text : `${text}\n`;
}

function range(start: number, count: number): string {
  return count === 1 ? String(start) : `${count === 0 ? start - 1 : start},${count}`;
}
