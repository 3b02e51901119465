// `npm run wording [-- PATH…]`: finds retired words in messages, comments, test titles and docs. See docs/reference/glossary.md.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';

const root = resolve(import.meta.dirname, '..');
const CHECKED = [
  'README.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  'docs',
  'src',
  'sim',
  'lab',
  'web',
  'bench',
  'test',
  'scripts',
  'bin',
];
const SKIPPED = /^(test\/fixtures\/|docs\/reference\/glossary\.md|scripts\/wording\.mjs)/;

const RETIRED = [
  [/\breign(s|ed|ing)?\b/, 'term'],
  [/\bpledg(e|es|ed|ing)\b/, 'vote'],
  [/\banew\b/, 'again, re-create'],
  [/\bmend(s|ed|ing)?\b/, 'fix, repair, rewind'],
  [/\bunder way\b/, 'running, in progress'],
  [/\bnobody leads\b/, 'the cluster has no leader'],
  [/\b(is|are|was|were|be|been|being) told\b/, 'reported, logged, sent'],
  [/\bputs? away\b/, 'discard, disarm'],
  [/\bin force\b/, 'in effect, applied'],
  [/\blets? go\b/, 'release'],
  [/\bthe store\b/, 'etcd'],
  [/\bcarr(y|ies|ied) the (lead|leader)\b/, 'keep the primary running in failsafe mode'],
  [/\bwhole again\b/, 'healthy'],
].map(([pattern, instead]) => ({ pattern: new RegExp(pattern, 'i'), instead }));

/** Released etcd keys, JSON fields and flags keep their names. They appear quoted, in a path, or as a key. */
const RELEASED_NAME = /(?<=['"`/.])(reign|pledges?)\b|\b(reign|pledges)(?=[:=])|(?<=--|flags\.)anew\b|\banew(?=\?:)/g;

function filesIn(path) {
  if (!statSync(path).isDirectory()) return [path];
  return readdirSync(path, { recursive: true }).map((name) => join(path, name));
}

function findingsIn(file) {
  return readFileSync(join(root, file), 'utf8')
    .split('\n')
    .flatMap((line, at) => {
      const text = line.replaceAll(RELEASED_NAME, '');
      return RETIRED.filter(({ pattern }) => pattern.test(text)).map(
        ({ pattern, instead }) => `${file}:${at + 1}: "${pattern.exec(text)[0]}" is retired; use: ${instead}`,
      );
    });
}

const paths = process.argv.length > 2 ? process.argv.slice(2) : CHECKED;
const findings = paths
  .flatMap((path) => filesIn(resolve(root, path)))
  .map((path) => relative(root, path))
  .filter((file) => /\.(tsx?|mjs|md|svg)$/.test(file) && !SKIPPED.test(file))
  .flatMap(findingsIn);
for (const finding of findings) console.error(finding);
process.exitCode = findings.length === 0 ? 0 : 1;
