// Prometheus' text format 0.0.4 (docs/adr/0026).

type Labels = Readonly<Record<string, string>>;
type Value = number | bigint | boolean | string;

export interface Sample {
  readonly suffix?: string;
  readonly labels?: Labels;
  readonly value: Value;
}

export interface Metric<From> {
  readonly name: string;
  readonly type: 'gauge' | 'counter' | 'histogram';
  readonly help: string;
  readonly comment?: string;
  /** Undefined omits the metric. */
  readonly read: (from: From) => Value | readonly Sample[] | undefined;
}

/** Returns a constructor for metrics of one type and prefix. */
export function metricsOf<From>(prefix: string, type: Metric<From>['type']) {
  return (name: string, help: string, read: Metric<From>['read']): Metric<From> => ({
    name: `${prefix}_${name}`,
    type,
    help,
    read,
  });
}

export function exposition<From>(metrics: readonly Metric<From>[], from: From, common: Labels): string {
  const commonText = labelText(common);
  let text = '';
  for (const { name, type, help, comment, read } of metrics) {
    const found = read(from);
    if (found === undefined) continue;
    const samples: readonly Sample[] = typeof found === 'object' ? found : [{ value: found }];
    text += `# HELP ${name} ${help}\n${comment === undefined ? '' : `# ${comment}\n`}# TYPE ${name} ${type}\n`;
    for (const sample of samples) text += sampleLine(name, sample, common, commonText);
  }
  return text;
}

/** Reuses the text of the common labels unless the sample replaces one, because this runs for hundreds of samples every few seconds. */
function sampleLine(
  name: string,
  { suffix = '', labels = {}, value }: Sample,
  common: Labels,
  commonText: string,
): string {
  const replaces = Object.keys(labels).some((label) => Object.hasOwn(common, label));
  const text = replaces ? labelText({ ...common, ...labels }) : labelText(labels, commonText);
  return `${name}${suffix}{${text}} ${typeof value === 'boolean' ? Number(value) : value}\n`;
}

function labelText(labels: Labels, start = ''): string {
  return Object.keys(labels).reduce(
    (text, name) => `${text && `${text},`}${name}="${escaped(labels[name] ?? '')}"`,
    start,
  );
}

function escaped(value: string): string {
  return /["\\\n]/.test(value) ? value.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n') : value;
}
