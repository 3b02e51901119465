// Checks the form of what people copy from a provider's console into `kornakctl setup init`. No message repeats a secret. Pure.
import { InvalidValue } from '../config/settings/declaration.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';
import { regionOf } from './init-locations.ts';
import { unquoted } from './init-machines.ts';

/** Returns the value within an answer, or throws InvalidValue. `known` has the other keys of the repository or channel. */
type Form = (answer: string, known: JsonRecord) => string;

const AMAZON_REGION = /\b[a-z]{2}(?:-[a-z]+)+-\d+\b/;

const FORMS: Readonly<Record<string, Form>> = {
  's3.endpoint': s3Endpoint,
  's3.region': s3Region,
  's3.key': s3KeyId,
  's3.key_secret': s3Secret,
  'azure.account': matching(/^[a-z\d]+$/, "a storage account's name has only lowercase letters and digits"),
  'azure.container': matching(/^[$a-z\d-]+$/, "a container's name has only lowercase letters, digits and hyphens"),
  'azure.key': azureKey,
  'gcs.bucket': matching(/^[a-z\d._-]+$/, "a bucket's name has no capital letters or spaces"),
  'gcs.key': matching(
    /^(?=.*"private_key")(?=.*"client_email")\{.*\}$/s,
    'the file must be the JSON key of a service account, with "private_key" and "client_email"',
  ),
  'sftp.user': matching(/^[^\s:/]+$/, 'the account must be only a name'),
  'sftp.key': privateSshKey,
  'slack.url': slackUrl,
  'webhook.url': hookUrl,
  'telegram.chat_id': matching(/^(-?\d+|@\w+)$/, 'the chat ID is a number such as -100123, or @NAME for a channel'),
  'telegram.token': botToken,
  'pagerduty.url': hookUrl,
  'pagerduty.routing_key': routingKey,
  'smtp.port': matching(/^(?!(110|143|99[35])$)\d+$/, 'the port must be one for sending mail, such as 587 or 465'),
};

/** Throws InvalidValue if the answer for that key of a repository or a channel cannot work. */
export function checkedAnswer(type: string, key: string, answer: string, known: JsonRecord): string {
  refuseIf(/^\*{4,}$|•{3}/.test(answer), 'that is a masked value; reveal it in the console, and copy it again');
  return FORMS[`${type}.${key}`]?.(answer, known) ?? answer;
}

function refuseIf(isWrong: boolean, reason: string): void {
  if (isWrong) throw new InvalidValue(reason);
}

function matching(pattern: RegExp, reason: string): Form {
  return (answer) => {
    refuseIf(!pattern.test(answer), reason);
    return answer;
  };
}

/** Also accepts a line of a shell or a credentials file, such as `export AWS_ACCESS_KEY_ID="…"`. */
function token(answer: string): string {
  const value = unquoted(answer.replace(/^(export\s+)?\w+_(id|key|secret|token|url)\s*[=:]\s*(?=[^=])/i, ''));
  refuseIf(!/^[!-~]+$/.test(value), 'paste only the value, which has no spaces');
  refuseIf(/\*{4}|\.{3}$|^<.*>$/.test(value), 'that is masked, shortened or a placeholder; copy the entire value');
  return value;
}

function isAmazon({ endpoint }: JsonRecord): boolean {
  return typeof endpoint === 'string' && /\.amazonaws\.com\b/.test(endpoint);
}

function s3Endpoint(answer: string): string {
  refuseIf(
    AMAZON_REGION.exec(answer)?.[0] === answer,
    `that is a region; at Amazon, its endpoint is s3.${answer}.amazonaws.com`,
  );
  refuseIf(
    /s3-website|\.cdn\.digitaloceanspaces\.com|\.r2\.dev|\.cloudfront\.net|website\.yandexcloud\.|^f\d+\.backblazeb2\./.test(
      answer,
    ),
    'that address serves only downloads; give the endpoint of the S3 API',
  );
  return answer;
}

/** Amazon's console shows "Europe (Frankfurt) eu-central-1". */
function s3Region(answer: string, known: JsonRecord): string {
  const region = /\s/.test(answer) ? (AMAZON_REGION.exec(answer)?.[0] ?? answer) : answer;
  const isCode = isAmazon(known) ? AMAZON_REGION.exec(region)?.[0] === region : /^[\w-]+$/.test(region);
  refuseIf(!isCode, "give the region's code, such as eu-central-1, and not its name or one of its zones");
  const ofEndpoint = (isAmazon(known) ? regionOf(String(known['endpoint'])) : undefined) ?? region;
  refuseIf(ofEndpoint !== region, `the endpoint is in ${ofEndpoint}, not in ${region}`);
  return region;
}

function s3KeyId(answer: string, known: JsonRecord): string {
  const id = token(answer);
  if (!isAmazon(known)) return id;
  refuseIf(id.startsWith('ASIA'), 'that key is temporary, so the backups would soon stop; create one for an IAM user');
  refuseIf(!/^[A-Z][A-Z\d]{15,}$/.test(id), "Amazon's access key IDs have capital letters and digits, as in AKIA…");
  return id;
}

function s3Secret(answer: string, known: JsonRecord): string {
  const secret = token(answer);
  refuseIf(isAmazon(known) && !/^[\w/+=]{40,}$/.test(secret), "Amazon's secret access keys have 40 characters");
  return secret;
}

/** The portal shows a connection string below each key. */
function azureKey(answer: string, { key_type: type }: JsonRecord): string {
  const key = token(/\bAccountKey=([^;"']+)/.exec(answer)?.[1] ?? answer);
  if (type === 'sas') return key;
  refuseIf(/\bsig=/.test(key), 'that is a SAS token; give an account key, or start again with azure,key_type=sas');
  refuseIf(!/^[a-z\d+/]{86}==$/i.test(key), 'an account key has 88 characters, and ends with ==');
  return key;
}

function privateSshKey(text: string): string {
  const [, kind, body = ''] = /-----BEGIN (.*)PRIVATE KEY-----([^]+)-----END /.exec(text) ?? [];
  refuseIf(
    kind === undefined,
    "the file must have a private key in OpenSSH's or PEM format, unlike a .pub or .ppk file",
  );
  // OpenSSH's format names its cipher after the first 19 bytes.
  const hasCipher = kind === 'OPENSSH ' && Buffer.from(body, 'base64').toString('latin1', 19, 23) !== 'none';
  refuseIf(hasCipher || text.includes('ENCRYPTED'), 'the key must have no passphrase, because backups run unattended');
  return text.replaceAll('\r\n', '\n');
}

function hookUrl(answer: string): string {
  const url = token(answer);
  refuseIf(!/^https?:\/\//i.test(url) || !URL.canParse(url), 'give a URL that starts with https:// or http://');
  return url;
}

/** Other services accept Slack's format, so only Slack's own pages are refused. */
function slackUrl(answer: string): string {
  const url = hookUrl(answer);
  const { hostname, pathname } = new URL(url);
  const isHook = hostname === 'hooks.slack.com' && /^(\/[^/]+){4}/.test(pathname);
  refuseIf(
    /(^|\.)slack\.com$/.test(hostname) && !isHook,
    'an incoming webhook looks like https://hooks.slack.com/services/T…/B…/…',
  );
  return url;
}

/** People confuse it with a key for the REST API. A compatible service may have any form. */
function routingKey(answer: string, { url }: JsonRecord): string {
  const key = token(answer);
  const isPagerDuty = typeof url !== 'string' || url.includes('.pagerduty.com/');
  refuseIf(
    isPagerDuty && !/^[a-z\d]{32}$/i.test(key),
    "an integration key has 32 letters and digits, and is on the service's Integrations tab",
  );
  return key;
}

/** The API's URLs have "bot" before the token. */
function botToken(answer: string): string {
  const [, found] = /(?:^|\bbot)(\d+:[\w-]+)(?:\/|$)/.exec(token(answer)) ?? [];
  if (found === undefined) throw new InvalidValue('a bot token looks like 123456:ABC-def');
  return found;
}
