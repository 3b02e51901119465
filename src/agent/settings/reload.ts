import { checkFiles } from '../../config/checks/check-environment.ts';
import type { ConfigDocument } from '../../config/sources/config-document.ts';
import { finding, formatFinding } from '../../config/finding.ts';
import { load } from '../../config/load.ts';
import type { Log } from '../../ports/log.ts';

/** Reads the configuration again and has it put in force. Rejects where it is wrong: then the one in force stays, all of it. */
export async function reload(
  paths: readonly string[],
  putInForce: (document: ConfigDocument) => Promise<void>,
  log: Log,
): Promise<void> {
  const { config, findings, document, place } = await load(paths, process.env);
  const lacking = (config === undefined ? [] : await checkFiles(config))
    .filter(({ severity }) => severity === 'error')
    .map((found) => finding({ ...found, location: place(found.path), severity: 'error' }));
  for (const found of [...lacking, ...findings])
    log.log(found.severity === 'error' ? 'ERROR' : 'WARNING', formatFinding(found));
  if (config === undefined || lacking.length > 0) throw new Error('it has errors');
  await putInForce(document);
  log.log('INFO', 'the configuration was reloaded');
}
