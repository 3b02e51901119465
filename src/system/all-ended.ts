type Results<Works> = { -readonly [At in keyof Works]: Awaited<Works[At]> };

/** Like `Promise.all`, but a failure is told once all has ended: the next writing must not begin beside the rest of this one. */
export async function allEnded<const Works extends readonly Promise<unknown>[]>(works: Works): Promise<Results<Works>> {
  await Promise.allSettled(works);
  return Promise.all(works);
}
