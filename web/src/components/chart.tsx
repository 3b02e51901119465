import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import UPlot from 'uplot';
import { clock, dateTime, MINUTE_MS, TIME_STEPS, timeTick } from '../format.ts';
import type { Sample, SampleField } from '../../../src/features/history/model.ts';
import { useTheme } from '../theme.ts';
import { Card } from './layout.tsx';

export interface Metric {
  readonly title: string;
  readonly field: SampleField;
  readonly format: (value: number) => string;
  readonly unit?: 'bytes' | 'percent';
  readonly whenEmpty?: string;
}

interface ChartProps {
  readonly metric: Metric;
  readonly samples: readonly Sample[];
  /** The lines. A name at the same position has the same style in every chart. */
  readonly names: readonly string[];
}

const HEIGHT = 170;
/** Samples that are further apart are not connected. */
const GAP_MS = 15_000;
const DASHES = [[], [6, 3], [2, 2], [9, 3, 2, 3]];
const COLORS = 6;
const BYTE_STEPS = Array.from({ length: 50 }, (_, power) => 2 ** power);

export function Chart({ metric, samples, names }: ChartProps) {
  const { title, field, format } = metric;
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot>(null);
  const [cursorAt, setCursorAt] = useState<number>();
  const theme = useTheme();
  const nameKey = names.join('\n');
  const data = useMemo(() => dataOf(samples, field, names), [samples, field, nameKey]);
  useEffect(() => {
    const element = container.current;
    if (element === null) return undefined;
    const created = new UPlot(optionsOf(metric, names, element, setCursorAt), data, element);
    const observer = new ResizeObserver(() => created.setSize({ width: element.clientWidth, height: HEIGHT }));
    observer.observe(element);
    plot.current = created;
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [metric, nameKey, theme]);
  useEffect(() => plot.current?.setData(data), [data]);

  const shown = samples.find(({ at }) => at === cursorAt) ?? samples.at(-1);
  const drawn = names.filter((name) => samples.some((sample) => Object.hasOwn(sample[field] ?? {}, name)));
  const peak = Math.max(0, ...samples.flatMap((sample) => Object.values(sample[field] ?? {})));
  return (
    <Card
      title={title}
      aside={shown && (shown.spanMs === undefined ? clock(shown.at) : dateTime(shown.at).slice(0, -3))}
    >
      <div ref={container} class="chart" role="img" aria-label={`${title}. The highest value is ${format(peak)}.`} />
      <ul class="legend">
        {drawn.length === 0 && <li>{metric.whenEmpty ?? 'No samples yet'}</li>}
        {drawn.map((name) => {
          const index = names.indexOf(name);
          const value = shown?.[field]?.[name];
          return (
            <li key={name}>
              <svg
                class="swatch"
                viewBox="0 0 20 4"
                aria-hidden="true"
                style={{ stroke: `var(--series-${index % COLORS})` }}
              >
                <path d="M0 2h20" stroke-dasharray={DASHES[index % DASHES.length]?.join(' ')} />
              </svg>
              {name} <b>{typeof value === 'number' ? format(value) : '–'}</b>
            </li>
          );
        })}
      </ul>
    </Card>
  );
}

function dataOf(samples: readonly Sample[], field: Metric['field'], names: readonly string[]): UPlot.AlignedData {
  const points = samples.flatMap(({ at, [field]: values = {} }, index) => {
    const point = { at, values: new Map(Object.entries(values)) };
    return at - (samples[index - 1]?.at ?? at) > GAP_MS + (samples[index - 1]?.spanMs ?? 0)
      ? [{ at: at - 1, values: new Map<string, number>() }, point]
      : [point];
  });
  return [points.map(({ at }) => at), ...names.map((name) => points.map(({ values }) => values.get(name) ?? null))];
}

function optionsOf(
  { format, unit }: Metric,
  names: readonly string[],
  element: HTMLElement,
  onCursor: (at: number | undefined) => void,
): UPlot.Options {
  const isBytes = unit === 'bytes';
  const style = getComputedStyle(element);
  const color = (name: string): string => style.getPropertyValue(`--${name}`);
  const axis = {
    stroke: color('muted'),
    font: `11px ${style.fontFamily}`,
    ticks: { show: false },
    grid: { stroke: color('line'), width: 1 },
  };
  return {
    width: element.clientWidth,
    height: HEIGHT,
    ms: 1,
    padding: [8, 16, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, sync: { key: 'charts' } },
    scales: {
      x: { range: ({ data: [times] }) => timeRange(times[0], times[times.length - 1]) },
      y: { range: (_plot, _min, max) => [0, unit === 'percent' ? 100 : Math.max(max * 1.1, isBytes ? 1024 : 4)] },
    },
    axes: [
      {
        ...axis,
        size: 26,
        space: 64,
        incrs: TIME_STEPS,
        grid: { show: false },
        values: (_, ticks) => ticks.map(timeTick),
      },
      { ...axis, size: 68, space: 34, values: (_, ticks) => ticks.map(format), ...(isBytes && { incrs: BYTE_STEPS }) },
    ],
    series: [
      {},
      ...names.map((label, index) => ({
        label,
        stroke: color(`series-${index % COLORS}`),
        width: 1.5,
        dash: DASHES[index % DASHES.length]?.map((length) => length * devicePixelRatio) ?? [],
        points: { show: false, size: 4, filter: isolatedPoints },
      })),
    ],
    hooks: { setCursor: [({ cursor, data }) => onCursor(data[0][cursor.idx ?? -1])] },
  };
}

/** A value between two gaps has no line, so it is drawn as a point. */
function isolatedPoints({ data }: UPlot, series: number): number[] {
  const isSet = Array.from(data[series] ?? [], (value) => typeof value === 'number');
  return isSet.flatMap((set, index) => (set && !isSet[index - 1] && !isSet[index + 1] ? [index] : []));
}

/** All samples, and at least five minutes. */
function timeRange(first: number | undefined, last = Date.now()): [number, number] {
  return [last - Math.max(5 * MINUTE_MS, last - (first ?? last)), last];
}
