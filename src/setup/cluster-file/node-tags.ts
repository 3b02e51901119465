import { refuse } from '../../config/report.ts';
import { TAGS } from '../../config/sections/tags.ts';
import { below, kind } from '../../config/settings/declaration.ts';
import { flag, integer, parseMap, text } from '../../config/settings/kinds.ts';
import { nearestName } from '../../core/settings/nearest-name.ts';

const KNOWN = Object.values(TAGS.settings ?? {}).map((tag) => {
  if (tag.types.includes('boolean')) return flag(tag);
  return tag.types.includes('integer') ? integer(tag) : text(tag);
});

/** Kept as written. The agent runs with an invalid or misspelled tag, which then has no effect, so setup refuses it. */
export const nodeTags = kind({ types: ['map'] }, (written, place) => {
  const tags = parseMap(written);
  const names = KNOWN.map(({ key }) => key);
  for (const tag of KNOWN) tag.decode(tags[tag.key], below(place, tag.key));
  for (const name of Object.keys(tags).filter((each) => !names.includes(each))) {
    const near = nearestName(name, names);
    if (near !== undefined)
      refuse(place.report, 'unknownKey', {
        path: [...place.path, name],
        reason: 'looks like a misspelled tag',
        remedy: `did you mean ${near}?`,
      });
  }
  return tags;
});
