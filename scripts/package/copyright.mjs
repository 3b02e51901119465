// The package's copyright file.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Development dependencies that are compiled into dist/web. */
export const DASHBOARD_LIBRARIES = ['preact', 'uplot'];

export function copyrightText(root, runtime) {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
  const modules = Object.entries(packages)
    .filter(([path, { dev, os }]) => path !== '' && dev !== true && os === undefined)
    .map(([path, { version, license }]) => ({ name: path.split('node_modules/').at(-1), version, license }));
  const list = (items) => items.map(({ name, version, license }) => `  ${name} ${version}: ${license}`).join('\n');
  const dashboard = DASHBOARD_LIBRARIES.map(
    (name) =>
      `The dashboard includes ${name}.\n\n${readFileSync(join(root, 'node_modules', name, 'LICENSE'), 'utf8').trim()}`,
  );
  return `${readFileSync(join(root, 'LICENSE'), 'utf8')}
The runtime in /usr/lib/kornak/node comes from ${runtime.origin}. Its license texts are in /usr/lib/kornak/node/licenses.

${list(runtime.components)}

The libraries in /usr/lib/kornak/node_modules come from npm, and include their license texts.

${list(modules)}

${dashboard.join('\n\n')}

On Debian, the full texts of the Apache License and the GNU General Public License are in
/usr/share/common-licenses/Apache-2.0 and /usr/share/common-licenses/GPL-3.
`;
}
