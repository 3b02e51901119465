// Formats a leader change with one line for each step.
import { type FailoverChain, isStartKnown, type Link, type LinkName } from '../../../core/explain/failover-chain.ts';

const NAME_WIDTH = 12;

export function chainLines({ links, totalMs, detectionMs, longest, isSwitchover }: FailoverChain): readonly string[] {
  const label = (name: LinkName): string => (isSwitchover && name === 'fault' ? 'switchover' : name);
  const memberWidth = Math.max(2, ...links.map(({ member }) => member.length));
  const head = `${'step'.padEnd(NAME_WIDTH)}  ${'at'.padEnd(12)}  ${'after'.padStart(10)}  ${'on'.padEnd(memberWidth)}  rule`;
  const rows = links.map((link) => lineOf(label(link.name), link, memberWidth));
  const total = links.length < 2 ? [] : [`Total${isSwitchover ? ' (planned switchover)' : ''}: ${seconds(totalMs)}`];
  const unknown =
    total.length === 0 || isStartKnown({ links })
      ? []
      : ['Unknown: how long the cluster had no primary before the first step, because no member recorded the failure'];
  const detection = detectionMs === undefined ? [] : [`Detection: ${seconds(detectionMs)} of that`];
  const worst =
    longest === undefined ? [] : [`Longest: ${label(longest.from)} to ${label(longest.to)}, ${seconds(longest.ms)}`];
  return [head, ...rows, ...total, ...unknown, ...detection, ...worst, ...clockLine(links)];
}

function lineOf(name: string, { wallMs, member, rule, text, afterMs }: Link, memberWidth: number): string {
  const after = afterMs === undefined ? '' : `${afterMs < 0 ? '' : '+'}${seconds(afterMs)}`;
  const at = new Date(wallMs).toISOString().slice(11, 23);
  return `${name.padEnd(NAME_WIDTH)}  ${at}  ${after.padStart(10)}  ${member.padEnd(memberWidth)}  ${rule.padEnd(4)}  ${text}`;
}

function clockLine(links: readonly Link[]): readonly string[] {
  const clocks = [...new Set(links.map(({ member }) => member))];
  return clocks.length < 2
    ? []
    : [`Times are in UTC, from the clocks of ${clocks.join(' and ')}; intervals between members include clock skew`];
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

/** For `--format json`. */
export function chainFields(chain: FailoverChain): Readonly<Record<string, unknown>> {
  const { leader, previous, timeline, links, totalMs, detectionMs, longest, isSwitchover } = chain;
  return {
    leader,
    planned: isSwitchover,
    previous: previous ?? null,
    timeline: timeline ?? null,
    links: links.map((link) => ({
      link: link.name,
      at: new Date(link.wallMs).toISOString(),
      after_ms: link.afterMs === undefined ? null : Math.round(link.afterMs),
      member: link.member,
      rule: link.rule,
      text: link.text,
    })),
    total_ms: Math.round(totalMs),
    detection_ms: detectionMs === undefined ? null : Math.round(detectionMs),
    longest: longest === undefined ? null : { ...longest, ms: Math.round(longest.ms) },
  };
}
