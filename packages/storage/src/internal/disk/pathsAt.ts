/** Finds the files of a storage, whose paths share a prefix: a directory with its separator, or the start of a name. */
import * as Effect from "effect/Effect"
import { basename, dirname, join } from "node:path"
import type { Disk } from "./disk.ts"

/** The paths that start with `prefix`, and continue with a name that matches. */
export const pathsAt = Effect.fnUntraced(function*(disk: Disk, prefix: string, matches: (rest: string) => boolean) {
  // The added character keeps a prefix that ends with a separator inside its directory.
  const directory = dirname(`${prefix}x`)
  const start = basename(`${prefix}x`).slice(0, -1)
  const names = (yield* disk.exists(directory)) ? yield* disk.list(directory) : []
  return names.filter((name) => name.startsWith(start) && matches(name.slice(start.length)))
    .map((name) => join(directory, name))
})
