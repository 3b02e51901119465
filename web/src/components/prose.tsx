import { sentence } from '../format.ts';

/** A message from the server as a sentence. The commands that it quotes are set as code. */
export function Prose({ text }: { readonly text: string }) {
  const parts = sentence(text).split(/"((?:kornakctl|etcdctl) [^"]+)"/);
  return <>{parts.map((part, at) => (at % 2 === 0 ? part : <code>{part}</code>))}</>;
}
