// Adapts Markdown that is written for the repository.
import { posix } from 'node:path';

/** The anchor that GitHub gives to a heading. The pages, the help and the alerts link to these. */
export function githubAnchor(title) {
  return title
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-');
}

/** Points links to the index at the home page. A file outside docs/ is not on the site, so its path replaces the link. */
function withSiteLinks(text, page) {
  return text.replaceAll(/\[([^[\]]+)\]\(([\w./-]+)(#[^)]*)?\)/g, (link, label, path) => {
    const target = posix.join('docs', posix.dirname(page), path);
    if (target === 'docs/README.md') return link.replace('README.md', 'index.md');
    if (target.startsWith('docs/')) return link;
    return target.includes(label.replaceAll('`', '')) ? `\`${target}\`` : `${label} (\`${target}\` in the source)`;
  });
}

/** Turns each row of the error tables into a section, so that a search leads to the error itself. */
function withErrorSections(text) {
  return text
    .replaceAll(/^\| (Code|---) \|.*\n/gm, '')
    .replaceAll(/^\| `(KN\d+)` \| (.*?) \| (.*) \|$/gm, '### $1\n\n$2\n\n**Hint:** $3\n');
}

/** A plugin for markdown-it. */
export function repositoryMarkdown(md) {
  md.set({ linkify: false });
  md.core.ruler.after('normalize', 'repository', (state) => {
    const page = state.env.relativePath ?? '';
    state.src = withSiteLinks(page === 'reference/errors.md' ? withErrorSections(state.src) : state.src, page);
  });
  // Vue would evaluate text in double braces.
  for (const name of ['text', 'code_inline']) {
    const render = md.renderer.rules[name];
    md.renderer.rules[name] = (...args) => render(...args).replaceAll('{{', '&#123;&#123;');
  }
}
