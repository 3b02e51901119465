// The checksum of pg_control. Node.js has only CRC-32, which uses another polynomial.
const POLYNOMIAL = 0x82_f6_3b_78;

export function crc32c(bytes: Buffer): number {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
  }
  return ~crc >>> 0;
}
