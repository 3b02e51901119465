// Debian packages that the lab builds within a test.
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { runChecked } from '../../src/local/process/run.ts';

/** Where every machine has this computer's Node.js. It must be a build that needs no libraries of its own, such as the official one. */
export const LAB_NODE = '/opt/lab/node';
const LAB_MODULES = '/opt/lab/node_modules';

export const LAB_PACKAGE_BINDS = [
  `--bind-ro=${process.execPath}:${LAB_NODE}`,
  `--bind-ro=${PACKAGE_ROOT}/node_modules:${LAB_MODULES}`,
];

const STAGE_KORNAK = String.raw`home=usr/lib/kornak
mkdir -p $home/node/bin usr/bin lib/systemd
(cd "$checkout"; tar -c --exclude={'*.ts','*.map','*.tsbuildinfo',dist/lab,dist/sim} \
  bin dist docs/troubleshoot/runbook.md package.json *.schema.json) | tar -x -C $home
ln -s ${LAB_NODE} $home/node/bin/kornak-node
ln -s ${LAB_MODULES} $home/node_modules
sed -i "1s|^#!.*|#!/$home/node/bin/kornak-node|" $home/bin/*
ln -s ../lib/kornak/bin/{kornak,kornakctl} usr/bin
cp -r "$checkout/packaging/systemd" lib/systemd/system
install -D -m 644 "$checkout/packaging/needrestart.conf" etc/needrestart/conf.d/kornak.conf
cp -r "$checkout/packaging/debian" DEBIAN
chmod -R a+rX,go-w .; chmod 755 DEBIAN/p*
[ -n "$version" ] || version=$(sed -n 's/^  "version": "\(.*\)",/\1/p' $home/package.json)
sed -i "s/^  \"version\": .*/  \"version\": \"$version\",/" $home/package.json
sed -i "s/@VERSION@/$version/; s/@ARCHITECTURE@/$(dpkg --print-architecture)/; s/@MAINTAINER@/The lab/
  s/@LIBRARIES@/libc6/; /@SIZE@/d" DEBIAN/control`;

/**
 * Packs the built checkout with the real units, dependencies and maintainer scripts. Unlike `npm run package`, it links to Node.js and
 * the npm packages instead of copying them, and leaves out the documentation.
 */
export async function buildLabPackage(file: string, version = ''): Promise<void> {
  await pack(file, STAGE_KORNAK, { checkout: PACKAGE_ROOT, version });
}

/** Copies a package with `suffix` added to its version, and returns the new version. */
export function repack(source: string, file: string, suffix: string, edit: string): Promise<string> {
  const stage = `dpkg-deb --raw-extract "$source" .; sed -i "/^Version:/s/\\$/$suffix/" DEBIAN/control\n${edit}`;
  return pack(file, stage, { source, suffix });
}

/**
 * The programs are bound to the libraries in `prefix`, so those keep their path. JIT is left out for its size.
 * The package depends on liblz4 like Debian's own, because setup infers support for lz4 from that.
 */
const STAGE_POSTGRES = String.raw`mkdir usr
tar -c -C "$prefix" --exclude={bitcode,'llvmjit*',man} {lib,share}/postgresql/$major | tar -x -C usr
tar -c -C / --exclude={postgresql,perl,'libLLVM*','libz3*','libperl*'} ".$(realpath "$prefix")/lib" | tar -x
dpkg-deb --control "$source" DEBIAN
rm -f DEBIAN/{md5sums,shlibs,triggers}
printf '%s\n' "Package: postgresql-$major" "Version: $major.0-1" "Architecture: $(dpkg --print-architecture)" \
  'Depends: postgresql-common, liblz4-1' 'Maintainer: The lab' 'Description: PostgreSQL' > DEBIAN/control`;

/** Packs the unpacked PostgreSQL in `prefix`, with the maintainer scripts of Debian's package `source`. */
export function packPostgres(source: string, file: string, major: number, prefix: string): Promise<string> {
  return pack(file, STAGE_POSTGRES, { source, prefix, major: String(major) });
}

/** For `repack`: replaces pgBackRest with the one in `dir`, and adds the libraries that it is bound to. */
export function otherPgBackRest(dir: string): string {
  return String.raw`cp ${dir}/bin/pgbackrest usr/bin/pgbackrest
    cp --parents $(${dir}/lib/ld-*.so.* --list usr/bin/pgbackrest | grep -o '${dir}/[^ ]*' | sort -u) .
    sed -i "s/^Version:.*/Version: $(usr/bin/pgbackrest version | cut -d' ' -f2)-1/" DEBIAN/control`;
}

/** `stage` fills the working directory. Returns the package's version. */
async function pack(file: string, stage: string, env: Readonly<Record<string, string>>): Promise<string> {
  const script = `umask 022; mkdir "$0.stage"; (cd "$0.stage"; ${stage}\n) >&2
    dpkg-deb --root-owner-group -Znone --build "$0.stage" "$0.new" >&2
    mv "$0.new" "$0"; rm -r "$0.stage"; dpkg-deb --field "$0" Version`;
  return (await runChecked(['bash', '--norc', '-euo', 'pipefail', '-c', script, file], { env })).trim();
}
