import { InvalidValue, kind, plainSection } from '../settings/declaration.ts';
import { absolutePath, flag, oneLineSecret, parseText, text } from '../settings/kinds.ts';

const httpUrl = kind({ types: ['text'] }, (value) => {
  const url = parseText(value);
  if (!/^https?:\/\//.test(url) || !URL.canParse(url)) throw new InvalidValue('must be an http or https URL');
  return url;
});

const tags = kind({ types: ['lines'] }, (value) => {
  if (!Array.isArray(value)) throw new InvalidValue('must be a list of tags');
  return value.map(parseText);
});

const consulDuration = kind({ types: ['text'] }, (value) => {
  const written = parseText(value);
  if (!/^(?:\d+(?:\.\d+)?(?:ms|s|m|h))+$/.test(written))
    throw new InvalidValue('must be a time with a unit, such as 5s');
  return written;
});

export const CONSUL_SETTINGS = plainSection({
  registers: flag({
    key: 'register_service',
    default: false,
    description: 'Register this member as a Consul service, with its role as a tag.',
  }),
  url: httpUrl({
    key: 'url',
    fromEtcd: 'never',
    default: 'http://127.0.0.1:8500',
    description: 'The Consul agent of this host.',
  }),
  token: oneLineSecret({
    key: 'token',
    fromEtcd: 'never',
    description: 'ACL token with service:write. The default is CONSUL_HTTP_TOKEN.',
  }),
  verifies: flag({ key: 'verify', fromEtcd: 'never', default: true, description: "Verify Consul's certificate." }),
  caFile: absolutePath({
    key: 'cacert',
    fromEtcd: 'never',
    description: "CA file for verifying Consul's certificate.",
  }),
  certFile: absolutePath({ key: 'cert', fromEtcd: 'never', description: 'Client certificate, in PEM format.' }),
  keyFile: absolutePath({ key: 'key', fromEtcd: 'never', description: 'Private key, if it is not in cert.' }),
  tags: tags({ key: 'service_tags', example: 'service_tags: [production]', description: 'Tags besides the role.' }),
  checkInterval: consulDuration({
    key: 'service_check_interval',
    default: '5s',
    description: "How often Consul checks the member's role through the REST API.",
  }),
  checkServerName: text({
    key: 'service_check_tls_server_name',
    description: "The name that Consul expects in the REST API's certificate.",
  }),
})({
  key: 'consul',
  default: {},
  description: "Service registration, for clients that find the primary through Consul's DNS.",
});
