// Links between Markdown files, and the pages that the source cites, must lead somewhere.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';

const ROOT = join(import.meta.dirname, '../../..');

const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');
const exists = (file: string): boolean => existsSync(join(ROOT, file));
const filesIn = (folder: string): readonly string[] =>
  readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name));
/** False also for a page that only points to its new place. */
const isCurrent = (file: string): boolean =>
  exists(file) && !(file.endsWith('.md') && read(file).startsWith('This page has moved'));
const withoutCodeBlocks = (text: string): string => text.replaceAll(/^ *```[^]*?^ *```/gm, '');

/** The anchors that GitHub gives to headings. A repeated heading gets a number. */
function anchorsIn(text: string): readonly string[] {
  const slugs = [...withoutCodeBlocks(text).matchAll(/^#+ (.+)$/gm)].map(([, title = '']) =>
    title
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  );
  return slugs.map((slug, index) => {
    const earlier = slugs.slice(0, index).filter((other) => other === slug).length;
    return earlier === 0 ? slug : `${slug}-${earlier}`;
  });
}

function brokenLinks(file: string, text: string): readonly string[] {
  const prose = withoutCodeBlocks(text).replaceAll(/`[^`\n]*`/g, '');
  const links = [...prose.matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = '']) => link);
  return links
    .filter((link) => !/^[a-z]+:/.test(link))
    .filter((link) => {
      const [path = '', anchor] = link.split('#');
      const target = path === '' ? file : join(dirname(file), path);
      return !isCurrent(target) || (anchor !== undefined && !anchorsIn(read(target)).includes(anchor));
    });
}

test('the check finds a missing file, a moved page and a missing anchor', () => {
  const text =
    '[a](missing.md) [f](operate/runbook.md) [b](../README.md#missing) [c](#reference) [d](https://example.org) `[e](code)`';
  expect(brokenLinks('docs/README.md', text)).toEqual(['missing.md', 'operate/runbook.md', '../README.md#missing']);
});

test('every relative link and anchor resolves', () => {
  const pages = [...readdirSync(ROOT), ...['docs', 'test', 'bench', 'src'].flatMap(filesIn)].filter((file) =>
    file.endsWith('.md'),
  );
  expect(pages).toContain('README.md');
  expect(pages.flatMap((file) => brokenLinks(file, read(file)).map((link) => `${file}: ${link}`))).toEqual([]);
});

test('each group of the index is one folder, and lists all of its pages', () => {
  const [, ...groups] = read('docs/README.md').split(/^## /m);
  const linked = groups.map((group) => [...group.matchAll(/\]\((\w[\w/-]+\.md)/g)].map(([, page]) => `docs/${page}`));
  const folders = linked.map((pages) => [...new Set(pages.map((page) => dirname(page)))]);
  expect(folders.filter((names) => names.length !== 1)).toEqual([]);
  const pages = filesIn('docs').filter((file) => /^docs\/(?!adr\/).+\/.+\.md$/.test(file) && isCurrent(file));
  expect(pages.filter((page) => !linked.flat().includes(page))).toEqual([]);
});

const SOURCES = filesIn('src').filter((file) => file.endsWith('.ts'));

function citations(pattern: RegExp): readonly { file: string; cited: string }[] {
  const found = SOURCES.flatMap((file) => [...read(file).matchAll(pattern)].map(([cited]) => ({ file, cited })));
  expect(found).not.toEqual([]);
  return found;
}

test('every page that the source cites exists', () => {
  expect(citations(/\bdocs\/[\w/-]+\.md/g).filter(({ cited }) => !isCurrent(cited))).toEqual([]);
});

test('every section that the source cites exists', () => {
  const cited = citations(/\bdocs\/[\w/-]+\.md#[\w-]+/g);
  expect(cited.flatMap((it) => brokenLinks('README.md', `[](${it.cited})`))).toEqual([]);
});

test('every heading that the source quotes exists', () => {
  const missing = citations(/"[^"\n]+" in docs\/[\w/-]+\.md/g).filter(({ cited }) => {
    const [heading, page = ''] = cited.slice(1).split('" in ');
    return !read(page).includes(`# ${heading}\n`);
  });
  expect(missing).toEqual([]);
});

test('every design record that the source cites by number exists', () => {
  const numbers = new Set(readdirSync(join(ROOT, 'docs/adr')).map((name) => Number.parseInt(name, 10)));
  expect(citations(/(?<=\bADR |docs\/adr\/)\d+/g).filter(({ cited }) => !numbers.has(Number(cited)))).toEqual([]);
});
