// The CycloneDX bill of materials for the Debian package and the portable archive.
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DASHBOARD_LIBRARIES } from './copyright.mjs';

function shippedModules(root, home) {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
  return Object.entries(packages).flatMap(([path, { version }]) => {
    const name = path === '' ? 'kornak' : path.split('node_modules/').at(-1);
    const isShipped = existsSync(join(home, path, 'package.json')) || DASHBOARD_LIBRARIES.includes(name);
    return isShipped ? [`${name}@${version}`] : [];
  });
}

function runtimeComponents({ origin, components }) {
  return components.map(({ name, version, license }) => ({
    'bom-ref': `runtime/${name}@${version}`,
    type: name === 'nodejs' ? 'application' : 'library',
    name,
    version,
    purl: origin === 'conda-forge' ? `pkg:conda/${name}@${version}?channel=${origin}` : `pkg:generic/node@${version}`,
    licenses: [{ expression: license }],
  }));
}

/** Starts from npm's list for the lock file, keeps what the installation in `home` has, and adds its runtime. */
export function sbomOf(root, home, runtime) {
  const args = ['sbom', '--sbom-format=cyclonedx', '--sbom-type=application', '--package-lock-only', '--include=dev'];
  const bom = JSON.parse(execFileSync('npm', args, { cwd: root, encoding: 'utf8', maxBuffer: 1e8 }));
  const shipped = new Set(shippedModules(root, home));
  const added = runtimeComponents(runtime);
  // npm uses the name of the checkout's directory.
  bom.metadata.component.name = 'kornak';
  bom.metadata.lifecycles = [{ phase: 'build' }];
  bom.components = bom.components
    .filter((component) => shipped.has(component['bom-ref']))
    // npm marks the dashboard's libraries as used only for development, and scanners would skip them.
    .map((component) => ({ ...component, scope: 'required', properties: [] }))
    .concat(added);
  bom.dependencies = bom.dependencies
    .filter(({ ref }) => shipped.has(ref))
    .map(({ ref, dependsOn }) => ({ ref, dependsOn: dependsOn.filter((other) => shipped.has(other)) }));
  const own = bom.dependencies.find(({ ref }) => ref === bom.metadata.component['bom-ref']);
  own.dependsOn.push(...added.map((component) => component['bom-ref']));
  return bom;
}
