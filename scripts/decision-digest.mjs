// Reduces a decision to 32 bits, and shows how two decisions differ. The order of an object's fields does not count.
// `oldNames` maps the new name of a renamed field to its old one.
import { inspect } from 'node:util';

const float = new Float64Array(1);
const halves = new Int32Array(float.buffer);

function mix(digest, value) {
  const product = Math.imul(digest ^ value, 0x9e3779b1);
  return product ^ (product >>> 15);
}

function ofText(start, text) {
  let digest = start;
  for (let at = 0; at < text.length; at += 1) digest = mix(digest, text.charCodeAt(at));
  return digest;
}

function ofNumber(number) {
  float[0] = number;
  return mix(mix(1, halves[0]), halves[1]);
}

/** Returns the function that computes a digest. The core changes no object, and most of its memory lasts, so objects are cached. */
export function digester(oldNames) {
  const objects = new WeakMap();
  const names = new Map();
  const ofName = (name) => {
    if (!names.has(name)) names.set(name, ofText(2, oldNames.get(name) ?? name));
    return names.get(name);
  };
  const ofObject = (object) => {
    let digest = Symbol.iterator in object ? 3 : 4;
    if (digest === 3) for (const item of object) digest = mix(digest + 1, digestOf(item));
    else for (const name in object) digest = (digest + mix(ofName(name), digestOf(object[name]))) | 0;
    objects.set(object, digest);
    return digest;
  };
  const digestOf = (value) => {
    if (value === undefined) return 5;
    if (typeof value === 'number') return ofNumber(value);
    if (typeof value === 'string') return ofText(6, value);
    if (typeof value !== 'object' || value === null) return ofText(7, String(value));
    return objects.get(value) ?? ofObject(value);
  };
  return digestOf;
}

function fieldsOf(object, oldNames) {
  const entries = Object.entries(Symbol.iterator in object ? [...object] : object);
  return new Map(entries.map(([name, value]) => [oldNames.get(name) ?? name, value]));
}

/** One line for each value that differs, with its path. */
export function differences(before, after, oldNames, path = 'decision') {
  const areObjects = [before, after].every((value) => typeof value === 'object' && value !== null);
  if (!areObjects) return Object.is(before, after) ? [] : [`${path}: ${inspect(before)} became ${inspect(after)}`];
  const was = fieldsOf(before, new Map());
  const is = fieldsOf(after, oldNames);
  return [...new Set([...was.keys(), ...is.keys()])].flatMap((name) =>
    was.has(name) === is.has(name)
      ? differences(was.get(name), is.get(name), oldNames, `${path}.${name}`)
      : [`${path}.${name}: ${is.has(name) ? 'added' : 'removed'}`],
  );
}
