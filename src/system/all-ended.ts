type Results<Works> = { -readonly [At in keyof Works]: Awaited<Works[At]> };

/**
 * Like `Promise.all`, but rejects only after all promises have settled, so that the next write cannot overlap this one.
 */
export async function allEnded<const Works extends readonly Promise<unknown>[]>(works: Works): Promise<Results<Works>> {
  await Promise.allSettled(works);
  return Promise.all(works);
}
