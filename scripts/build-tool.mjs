// Compiles the simulation and the lab into dist/, beside the product's modules that they import. Packages leave both out.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { transform } from 'esbuild';

export const TOOLS = ['lab', 'sim'];

/** tsc cannot rewrite these imports, because src/core becomes dist/core while sim becomes dist/sim. */
const RELATIVE_IMPORT = /from "((?:\.\.?\/)+)(?:src\/)?([^"]+)\.ts"/g;

/** Compiles one module without checking its types. */
export async function toJavaScript(source, sourcefile) {
  const { code } = await transform(source, { loader: 'ts', target: 'es2023', sourcefile });
  return code.replaceAll(RELATIVE_IMPORT, 'from "$1$2.js"');
}

export async function buildTool(root, name) {
  const compile = async (file) => {
    const source = readFileSync(join(root, name, file), 'utf8');
    const path = join(root, 'dist', name, file.replace(/\.ts$/, '.js'));
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, await toJavaScript(source, join(name, file)));
  };
  const files = readdirSync(join(root, name), { recursive: true });
  await Promise.all(files.filter((file) => file.endsWith('.ts')).map(compile));
}
