// Reads the version of a Kornak package file.
import { createReadStream } from 'node:fs';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { INPUT_BYTES_MAX, readInput } from '../../system/read-input.ts';
import { Refusal } from '../../system/refusal.ts';
import { shellCommand } from '../../system/shell-quote.ts';
import { accessing } from '../cluster-file/accessing.ts';
import type { Host } from '../cluster-file/cluster-spec.ts';
import { KORNAK_PACKAGE } from '../render/host-setup.ts';
import { type Observer, outputOf } from './observe.ts';
import { isTooOld, OLDEST_RELEASE } from './oldest-release.ts';

export interface PackageFile {
  readonly path: string;
  readonly version: string;
  readonly architecture: string;
}

const READ_MS = 60_000;
/** A package is an ar archive. Its second member has the control fields, and that member's header has its size. */
const CONTROL = { sizeAt: 120, sizeEnd: 130, start: 132 };

/** `host` decodes the start of the file, because this machine may have no dpkg. Throws Refusal if setup cannot install it. */
export async function readPackageFile(
  path: string,
  host: Host,
  context: Pick<Observer, 'shellFor'>,
): Promise<PackageFile> {
  const bytes = await accessing(path, () => readInput(createReadStream(path, { end: INPUT_BYTES_MAX - 1 }), path));
  const size = Number(bytes.toString('latin1', CONTROL.sizeAt, CONTROL.sizeEnd));
  const head = bytes.toString('base64', 0, CONTROL.start + size + 1);
  const show = shellCommand('dpkg-deb', '--showformat=${Package} ${Version} ${Architecture}', '--show');
  const command = `file=$(mktemp); printf %s '${head}' | base64 -d >"$file"; ${show} "$file" || :; rm "$file"`;
  const [name, version = '', architecture = ''] = (await outputOf(host, command, context, READ_MS)).split(' ');
  if (name !== KORNAK_PACKAGE)
    throw new Refusal(SETUP_ERRORS.badPackageFile({ path, reason: 'it is not a Debian package of Kornak' }));
  if (isTooOld(version)) {
    const reason = `it has version ${version}, and this kornakctl needs ${OLDEST_RELEASE} or newer`;
    throw new Refusal(SETUP_ERRORS.badPackageFile({ path, reason }));
  }
  return { path, version, architecture };
}
