const LINKS_KEPT = 3;
const TEXT_MAX = 110;
/** A log line: time, member, level and text. */
const LINE = /^\s*(\S+ \S+) (\S+) [A-Z]+: (.*)$/;

function msOf(logTime: string): number {
  return Date.parse(logTime.replace(' ', 'T').replace(',', '.'));
}

/** The longest gaps between consecutive log lines, in chronological order, each with the line that ended it. */
export function slowestLinks(chain: readonly string[], since: string): readonly string[] {
  const lines = chain.map((line) => LINE.exec(line)).filter((match) => match !== null);
  const links = lines.map(([, at = '', member, text = ''], index) => {
    const gapMs = msOf(at) - msOf(lines[index - 1]?.[1] ?? since);
    return { index, gapMs, description: `${(gapMs / 1000).toFixed(1)} s until ${member}: ${text.slice(0, TEXT_MAX)}` };
  });
  const longest = links.toSorted((a, b) => b.gapMs - a.gapMs).slice(0, LINKS_KEPT);
  return longest.toSorted((a, b) => a.index - b.index).map(({ description }) => description);
}
