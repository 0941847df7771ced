/** Leaves what a tool creates as root to the owner of the directory, whose node could not read it otherwise. */
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import { existsSync, lchownSync, lstatSync, readdirSync, type Stats, statSync } from "node:fs"
import { dirname, join } from "node:path"

/** The directories that must be created for `directory` to exist, innermost first. */
export const missing = (directory: string): ReadonlyArray<string> =>
  existsSync(directory) ? [] : [directory, ...missing(dirname(directory))]

/** Root's regular files. It omits links, which may lead out of the directory. */
const filesOfRoot = (directory: string): ReadonlyArray<readonly [string, Stats]> =>
  (existsSync(directory) ? readdirSync(directory) : []).flatMap((name) => {
    const path = join(directory, name)
    const stats = lstatSync(path, { throwIfNoEntry: false })
    return stats?.isFile() === true && stats.uid === 0 && stats.nlink === 1 ? [[path, stats] as const] : []
  })

/** Returns the function that hands over what has been created since this call. */
const prepare = (directory: string, prefix: string): () => void => {
  const created = missing(directory)
  const { gid, uid } = statSync(dirname(created.at(-1) ?? join(directory, "file")))
  if (uid === 0) return () => {}
  const before = new Map(filesOfRoot(directory))
  return () => {
    for (const [path, { birthtimeMs, ino }] of filesOfRoot(directory)) {
      const old = before.get(path)
      const isNew = old?.ino !== ino || old.birthtimeMs !== birthtimeMs
      if (isNew && path.startsWith(prefix)) lchownSync(path, uid, gid)
    }
    for (const path of created) if (existsSync(path)) lchownSync(path, uid, gid)
  }
}

/**
 * When the scope closes, gives the new files in `directory` whose path starts with `prefix` to its owner. A missing
 * directory goes to the owner of its nearest parent. It only warns if root lacks that right, as in some containers.
 */
export const keep = (directory: string, prefix = directory): Effect.Effect<void, never, Scope> => {
  const orWarn = <A>(run: () => A) =>
    Effect.catch(Effect.try(run), ({ cause }) =>
      Effect.as(
        Effect.logWarning(`new files in ${directory} belong to root (${cause}). Give them to the node's user`),
        undefined
      ))
  return Effect.suspend(() =>
    process.geteuid?.() !== 0 ? Effect.void : Effect.asVoid(Effect.acquireRelease(
      orWarn(() => prepare(directory, prefix)),
      (handOver) => orWarn(() => handOver?.())
    ))
  )
}
