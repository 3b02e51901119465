// Builds the manual's site, and uses it in a browser that can reach nothing else.
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Browser, Page } from 'playwright-core';
import { preview, type PreviewServer } from 'vite';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { chromiumMissing, launchBrowser, newProfile, PHONE } from '../../support/browser.ts';

const SITE = join(PACKAGE_ROOT, 'build/site');
const SEARCHES = [
  ['ERROR:  canceling statement due to conflict with recovery', 'messages.html#canceling-statement-due-to-conflict'],
  ['cannot execute UPDATE in a read-only transaction', 'messages.html#cannot-execute'],
  ['FATAL:  sorry, too many clients already', 'messages.html#sorry'],
  ['remaining connection slots are reserved for non-replication superuser connections', 'messages.html#sorry'],
  ['no pg_hba.conf entry for host "10.1.2.3", user "web", database "shop", no encryption', 'messages.html#no-pg_hba'],
  ['password authentication failed for user "web"', 'messages.html#password'],
  ['could not extend file "base/5/16384": No space left on device', 'messages.html#no-space'],
  ['SSL SYSCALL error: EOF detected', 'messages.html#server-closed'],
  ['prepared statement "S_1" already exists', 'messages.html#prepared'],
  ['the database system is starting up', 'messages.html#the-database-system'],
  ['permission denied to create extension', 'messages.html#permission-denied-to-create'],
  ['ERROR:  permission denied for table orders', 'messages.html#permission-denied-for-table'],
  ['run a nightly job only once', 'ports.html#run-a-nightly-job'],
  ['How do I run a nightly job only on the primary?', 'ports.html#run-a-nightly-job'],
  ['Why does a user not see what they just saved?', 'ports.html#a-user-does-not-see'],
  ['How long does erased data stay in backups?', 'audit.html#how-long-erased-data'],
  ['deleted rows', 'undo-a-mistake.html'],
  ['psql superuser', 'psql.html'],
  ['Debian 12 to 13', 'debian-upgrade.html'],
  ['shut down the cluster', 'machines.html#switching'],
  ['uninstall', 'uninstall.html'],
  ['etcd_unreachable', 'runbook.html#etcd_unreachable'],
  ['member_down', 'runbook.html#member_down'],
  ['KN2055', 'errors.html#kn2055'],
];

/** The pages that answer each question. */
type Questions = Readonly<Record<string, readonly string[]>>;
const QUESTIONS = parse(readFileSync(join(PACKAGE_ROOT, 'test/fixtures/manual-questions.yml'), 'utf8')) as Record<
  'tuning' | 'held_out',
  Questions
>;

describe.skipIf(chromiumMissing !== undefined)("the manual's site", { timeout: 120_000 }, () => {
  const problems: string[] = [];
  let server: PreviewServer;
  let browser: Browser;
  let page: Page;
  let home: string;

  beforeAll(async () => {
    const env = { ...process.env, NODE_ENV: 'production' };
    await promisify(execFile)('npm', ['run', 'site'], { cwd: PACKAGE_ROOT, env });
    server = await preview({ configFile: false, build: { outDir: SITE }, preview: { host: '127.0.0.1', port: 0 } });
    home = server.resolvedUrls?.local[0] ?? '';
    browser = await launchBrowser();
    page = await (await newProfile(browser, problems)).newPage();
    await page.route(
      ({ href }) => !href.startsWith(home),
      (route) => {
        problems.push(`requested ${route.request().url()}`);
        return route.abort();
      },
    );
  }, 900_000);
  afterEach(() => expect(problems.splice(0)).toEqual([]));
  afterAll(async () => {
    await browser.close();
    await server.close();
  });

  it('has a target for every link, and every page in its navigation', () => {
    const names = readdirSync(SITE, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.html'));
    const pages = new Map(names.map((name) => [`/${name}`, readFileSync(join(SITE, name), 'utf8')]));
    const links = [...pages].flatMap(([path, html]) =>
      [...html.matchAll(/<a [^>]*?href="([^":]+)"/g)].map(([, href = '']) => new URL(href, new URL(path, home))),
    );
    const broken = links.filter(({ pathname, hash }) => {
      const html = pages.get(pathname.replace(/\/$/, '/index.html'));
      return html?.includes(hash === '' ? '' : `id="${decodeURIComponent(hash.slice(1))}"`) !== true;
    });
    expect(broken.map(String)).toEqual([]);
    const current = [...pages].filter(([, html]) => !html.includes('<title>Moved</title>')).map(([path]) => path);
    const unlisted = current.filter((path) => pages.get('/guide.html')?.includes(`href="${path}"`) !== true);
    expect(unlisted.toSorted()).toEqual(['/404.html', '/index.html']);
  });

  async function openSearch(): Promise<void> {
    await page.goto(home, { waitUntil: 'networkidle' });
    await page.getByRole('button', { name: 'Search' }).click();
  }

  /** Returns the links of the first three results. */
  async function search(text: string): Promise<readonly (string | null)[]> {
    const results = page.locator('a.result');
    await page.locator('#localsearch-input').clear();
    await results.first().waitFor({ state: 'detached' });
    await page.locator('#localsearch-input').fill(text);
    await results.first().waitFor();
    return Promise.all((await results.all()).slice(0, 3).map((result) => result.getAttribute('href')));
  }

  async function unanswered(questions: Questions): Promise<readonly string[]> {
    const missed = [];
    for (const [question, pages] of Object.entries(questions)) {
      const links = await search(question);
      if (!pages.some((name) => links.some((link) => link?.startsWith(`/${name}.html`)))) missed.push(question);
    }
    return missed;
  }

  it('puts the answer first when a message is pasted into the search', async () => {
    await openSearch();
    for (const [text = '', answer] of SEARCHES) expect.soft((await search(text))[0], text).toContain(answer);
  });

  it('has the right page among the first three results for 27 of 30 questions', async () => {
    await openSearch();
    const missed = await unanswered(QUESTIONS.tuning);
    const heldOut = await unanswered(QUESTIONS.held_out);
    process.stdout.write(`The search missed ${missed.length} tuning and ${heldOut.length} held-out questions.\n`);
    expect(Object.keys(QUESTIONS.tuning).length - missed.length, missed.join('; ')).toBeGreaterThanOrEqual(27);
  });

  it.each(['operate/runbook', 'operate/alerts'])('opens the runbook for a link to %s', async (old) => {
    await page.goto('about:blank');
    await page.goto(`${home}${old}.html#no_primary`, { waitUntil: 'commit' });
    await page.waitForURL(`${home}troubleshoot/runbook.html#no_primary`, { waitUntil: 'networkidle' });
    expect(await page.locator('#no_primary').count()).toBe(1);
  });

  it.each(['index', 'backup/undo-a-mistake', 'troubleshoot/messages', 'reference/config'])(
    'fits %s on a phone',
    async (name) => {
      await page.setViewportSize(PHONE);
      await page.goto(`${home}${name}.html`);
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(PHONE.width);
    },
  );
});
