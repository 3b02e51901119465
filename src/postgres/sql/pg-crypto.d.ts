declare module 'pg/lib/crypto/utils.js' {
  /** The functions that pg's SCRAM client calls. */
  const functions: {
    deriveKey: (password: string, salt: Buffer, iterations: number) => Promise<ArrayBuffer>;
    sha256: (data: Buffer) => Promise<Buffer>;
    hmacSha256: (key: ArrayBuffer | Buffer, message: string) => Promise<Buffer>;
  };
  export = functions;
}
