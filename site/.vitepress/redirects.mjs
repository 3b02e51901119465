import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Former places of the runbook, which a stored `runbook_url` may still name. Each has a one-line page in docs/. */
export const FORMER_RUNBOOKS = ['operate/alerts', 'operate/runbook'];

const RUNBOOK = '../troubleshoot/runbook.html';
// A script, because a refresh would lose the anchor.
const REDIRECT = `<!doctype html>
<meta charset="utf-8">
<meta name="robots" content="noindex">
<link rel="icon" href="data:,">
<title>Moved</title>
<script>location.replace('${RUNBOOK}' + location.hash);</script>
<a href="${RUNBOOK}">This page has moved.</a>
`;

export function writeRedirects(outDir) {
  for (const page of FORMER_RUNBOOKS) writeFileSync(join(outDir, `${page}.html`), REDIRECT);
}
