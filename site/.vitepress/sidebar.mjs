import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Makes a group from each section of the manual's index. A page appears under its own title, where the index first links to it. */
export function sidebarOf(docs) {
  const read = (page) => readFileSync(join(docs, page), 'utf8');
  const listed = new Set();
  const [, ...sections] = read('README.md').split(/^## /m);
  return sections.map((section, index) => {
    const linked = new Set(section.match(/(?<=\]\()\w[\w./-]*\.md(?=\))/g));
    const pages = [...linked].filter((page) => !listed.has(page));
    for (const page of pages) listed.add(page);
    const items = pages.map((page) => ({ text: /^# (.+)/.exec(read(page))[1].replaceAll('`', ''), link: `/${page}` }));
    return { text: section.split('\n')[0], collapsed: index > 0, items };
  });
}
