// Builds docs/ as a site. The pages stay plain Markdown, and their index is the navigation.
import { cpSync, readFileSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { githubAnchor, repositoryMarkdown } from './markdown.mjs';
import { FORMER_RUNBOOKS, writeRedirects } from './redirects.mjs';
import { miniSearch } from './search.mjs';
import { sidebarOf } from './sidebar.mjs';

const at = (path) => resolve(import.meta.dirname, '../..', path);
const { version, description } = JSON.parse(readFileSync(at('package.json'), 'utf8'));

// Each page imports Vue, which it finds only inside this package.
const PAGES = at('site/build/pages');
rmSync(PAGES, { recursive: true, force: true });
// The site has redirects instead of the pointers to moved pages.
const POINTERS = new Set(FORMER_RUNBOOKS.map((page) => at(`docs/${page}.md`)));
cpSync(at('docs'), PAGES, { recursive: true, filter: (path) => !POINTERS.has(path) });

export default {
  title: `Kornak ${version}`,
  description,
  base: process.env.SITE_BASE ?? '/',
  srcDir: PAGES,
  outDir: at('build/site'),
  cacheDir: at('build/site-cache'),
  rewrites: { 'README.md': 'index.md' },
  metaChunk: true,
  buildEnd: ({ outDir }) => writeRedirects(outDir),
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  markdown: { anchor: { slugify: githubAnchor }, attrs: { disable: true }, config: repositoryMarkdown },
  vite: {
    // The search index is one large file, which loads with the first search.
    build: { chunkSizeWarningLimit: 4000 },
  },
  themeConfig: {
    nav: [
      { text: 'Guide', link: '/guide' },
      { text: 'Troubleshooting', link: '/troubleshoot/troubleshooting' },
      { text: 'Commands', link: '/reference/kornakctl' },
    ],
    sidebar: sidebarOf(PAGES),
    search: { provider: 'local', options: { miniSearch } },
  },
};
