// The dashboard of `npm start`, in Chromium.
import { expect, onTestFinished, test } from 'vitest';
import { missingProxies } from '../../../src/local/proxy/proxy-program.ts';
import { until } from '../../../src/local/wait.ts';
import { DemoRig } from '../../integration/demo/demo-rig.ts';
import { chromiumMissing, launchBrowser, logIn, newProfile, openPage } from '../../support/browser.ts';

test.skipIf(chromiumMissing !== undefined || missingProxies().length > 0)(
  "shows PgBouncer's settings, and how long clients could not write after the leader was killed",
  async () => {
    const demo = new DemoRig().start('--script', 'wait 15; kill-leader; wait 600');
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const printed = (pattern: RegExp) =>
      until(`the demo prints ${pattern.source}`, () => pattern.exec(demo.text()) ?? undefined, 150_000);
    const [, url = '', user = '', password = ''] = await printed(/dashboard: (\S+) \(user (\S+), password (\w+)\)/);
    const [, port = ''] = await printed(/PgBouncer is on port (\d+)/);
    const page = await logIn(await newProfile(browser, []), url, user, password);
    await openPage(page, 'Connect');
    await page.getByRole('button', { name: 'Pooled' }).click();
    await page.locator('.recipe').getByText(port).waitFor();
    await openPage(page, 'Overview');
    const change = page.getByRole('link', { name: /Failover from.*Clients could not write for/ });
    await change.waitFor({ timeout: 90_000 });
    expect(await change.innerText()).toMatch(/write for (about|up to) \d/);
  },
  300_000,
);
