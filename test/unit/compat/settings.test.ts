import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { load } from '../../../src/config/load.ts';
import { loadCtlConfig } from '../../../src/client/ctl-config.ts';
import {
  documentWith,
  observeDynamicSetting,
  observeLocalSetting,
  type SettingOutcome,
  type SettingSample,
} from './observe-settings.ts';
import { released } from './released.ts';

type Samples = readonly (SettingSample & { readonly outcome: SettingOutcome })[];
type Variables = readonly {
  readonly name: string;
  readonly text: string;
  readonly key: string;
  readonly value: unknown;
}[];

const { local, dynamic, variables } = released('settings', '0.1.0') as {
  local: Samples;
  dynamic: Samples;
  variables: Variables;
};

// A setting that used to be ignored may be applied now.
/** A setting without an effect may gain one, or a warning that it has none. */
function allowedAfter(outcome: SettingOutcome): readonly SettingOutcome[] {
  return outcome === 'accepted' ? [outcome, 'accepted with a warning', 'applied'] : [outcome, 'applied'];
}

test.each(local)('the local setting $key is still $outcome', async (sample) => {
  expect(allowedAfter(sample.outcome)).toContain(await observeLocalSetting(sample));
});

test.each(dynamic)('the dynamic setting $key is still $outcome', async (sample) => {
  expect(allowedAfter(sample.outcome)).toContain(await observeDynamicSetting(sample));
});

describe.each(['PATRONI', 'KORNAK'])('%s_ variables', (prefix) => {
  test.each(variables)('$name sets $key', async ({ name, text, key, value }) => {
    const { document } = await load([], { [`${prefix}_${name}`]: text });
    expect(document.map).toMatchObject(documentWith(key, value));
  });

  test('CONFIGURATION holds a whole file', async () => {
    const { document } = await load([], { [`${prefix}_CONFIGURATION`]: 'scope: shop' });
    expect(document.map).toEqual({ scope: 'shop' });
  });
});

test.each(['PATRONICTL_CONFIG_FILE', 'KORNAKCTL_CONFIG_FILE'])('%s names the file of kornakctl', async (variable) => {
  const directory = await mkdtemp(join(tmpdir(), 'kornak-compat-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = join(directory, 'ctl.yml');
  await writeFile(file, 'scope: shop\netcd3: { host: "192.0.2.9:2379" }\n');
  const options = { configFile: undefined, dcsUrl: undefined, isInsecure: false };
  expect(await loadCtlConfig(options, { [variable]: file })).toMatchObject({ scope: 'shop' });
});
