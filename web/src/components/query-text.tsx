import { useState } from 'preact/hooks';

const SHORT_CHARS = 120;

/** A long query is shortened until the user expands it. */
export function QueryText({ text }: { readonly text: string }) {
  const [isOpen, setOpen] = useState(false);
  const line = Array.from(text.replaceAll(/\s+/g, ' ').trim());
  if (line.length <= SHORT_CHARS) return <div class="query">{line.join('')}</div>;
  return (
    <div class="query">
      <bdi>{isOpen ? text : `${line.slice(0, SHORT_CHARS).join('')}…`}</bdi>{' '}
      <button type="button" class="more" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        {isOpen ? 'Show less' : 'Show all'}
      </button>
    </div>
  );
}
