const LINKS_KEPT = 3;
const TEXT_MAX = 110;
/** A line of a chain: its time, the member, the level and what it says. */
const LINE = /^\s*(\S+ \S+) (\S+) [A-Z]+: (.*)$/;

function msOf(logTime: string): number {
  return Date.parse(logTime.replace(' ', 'T').replace(',', '.'));
}

/**
 * Where the time of a chain went, short enough for a ledger: the longest gaps between two of its lines in the order in which they
 * came, each with the line that ended it.
 */
export function slowestLinks(chain: readonly string[], since: string): readonly string[] {
  const lines = chain.map((line) => LINE.exec(line)).filter((match) => match !== null);
  const links = lines.map(([, at = '', member, text = ''], index) => {
    const gapMs = msOf(at) - msOf(lines[index - 1]?.[1] ?? since);
    return { index, gapMs, told: `${(gapMs / 1000).toFixed(1)} s until ${member}: ${text.slice(0, TEXT_MAX)}` };
  });
  const longest = links.toSorted((a, b) => b.gapMs - a.gapMs).slice(0, LINKS_KEPT);
  return longest.toSorted((a, b) => a.index - b.index).map(({ told }) => told);
}
