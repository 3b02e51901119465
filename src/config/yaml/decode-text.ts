/**
 * Decodes a file saved as UTF-8, UTF-16 or UTF-32. As in the YAML specification, the byte order mark or the zero bytes of the first
 * character identify the encoding. Invalid bytes become U+FFFD, which `readYaml` refuses unless it is in a comment.
 */
export function decodeText(bytes: Buffer): string {
  const head = bytes.subarray(0, 4).toString('hex');
  if (/^(0000feff|000000..)$/.test(head)) return decodeUtf32(bytes, (offset) => bytes.readUInt32BE(offset));
  if (/^(fffe0000|..000000)$/.test(head)) return decodeUtf32(bytes, (offset) => bytes.readUInt32LE(offset));
  const isBigEndian = /^(feff|00)/.test(head);
  if (!isBigEndian && !/^(fffe|..00)/.test(head)) return bytes.toString('utf8');
  const units = Buffer.from(bytes.subarray(0, bytes.length - (bytes.length % 2)));
  return (isBigEndian ? units.swap16() : units).toString('utf16le') + (units.length < bytes.length ? '\uFFFD' : '');
}

function decodeUtf32(bytes: Buffer, codePointAt: (offset: number) => number): string {
  let text = '';
  for (let offset = 0; offset < bytes.length; offset += 4) {
    const codePoint = offset + 4 <= bytes.length ? codePointAt(offset) : Infinity;
    text += codePoint <= 0x10_ffff ? String.fromCodePoint(codePoint) : '\uFFFD';
  }
  return text;
}
