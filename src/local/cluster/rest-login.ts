// The login of a lab member's REST API, whose file normally sets none.
import { readFile } from 'node:fs/promises';
import { parse } from 'yaml';
import { isRecord } from '../../core/basics/json-record.ts';
import { recordField, recordFromJson, textField } from '../../core/layout/fields.ts';
import { Redacted } from '../../core/model/redacted.ts';
import { derivedLogin } from '../../system/derived-login.ts';

/** The header with the login that the agent derives from this file. Empty if the file sets its own, or cannot be read. */
export async function derivedLoginHeader(file: string): Promise<Readonly<Record<string, string>>> {
  const config = await readFile(file, 'utf8')
    .then((text): unknown => recordFromJson(text) ?? parse(text))
    .catch(() => undefined);
  if (!isRecord(config) || recordField(recordField(config, 'restapi'), 'authentication')['password'] !== undefined)
    return {};
  const roles = recordField(recordField(config, 'postgresql'), 'authentication');
  const role = async (name: string): Promise<{ readonly password: Redacted<string> }> => {
    const passwordFile = textField(recordField(roles, name), 'password_file');
    const stored = passwordFile === undefined ? '' : await readFile(passwordFile, 'utf8').catch(() => '');
    return { password: new Redacted(textField(recordField(roles, name), 'password') ?? stored.trimEnd()) };
  };
  const login = derivedLogin(textField(config, 'scope') ?? '', {
    superuser: await role('superuser'),
    replication: await role('replication'),
  });
  return login === undefined ? {} : { authorization: `Basic ${btoa(`${login.username}:${login.password.reveal()}`)}` };
}
