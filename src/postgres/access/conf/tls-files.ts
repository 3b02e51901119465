/** The settings for the files that a start with `ssl = on` loads, and their defaults. */
export const TLS_FILES = {
  ssl_cert_file: 'server.crt',
  ssl_key_file: 'server.key',
  ssl_ca_file: '',
  ssl_crl_file: '',
  ssl_dh_params_file: '',
};
