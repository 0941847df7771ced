/** Locates the modules of each version. */
import * as Effect from "effect/Effect"
import { realpathSync } from "node:fs"
import { join, relative, resolve } from "node:path"
import { isInside } from "../release/containment.ts"
import type { Release } from "../release/copyRelease.ts"
import * as GitRepository from "../release/gitRepository.ts"
import { sourceAt } from "../release/tsconfigPaths.ts"
import { cannotRun } from "./cannotRun.ts"

export interface Module {
  readonly file: string
  /** The path and the version, for messages. */
  readonly label: string
}

export const current = Effect.fnUntraced(function*(path: string) {
  const file = sourceAt(resolve(path))
  if (file === undefined) return yield* cannotRun(`there is no module ${path}`)
  return { file: realpathSync(file), label: path }
})

const inRelease = ({ checkout, name, root }: Release, path: string): Module | undefined => {
  const file = sourceAt(join(checkout, relative(root, path)))
  return file !== undefined && isInside(checkout, file)
    ? { file, label: `${relative(".", path)} of ${name}` }
    : undefined
}

export const deployed = Effect.fnUntraced(function*(release: Release, path: string) {
  return inRelease(release, resolve(path)) ?? (yield* cannotRun(`${release.name} has no module ${path}`))
})

/** Finds the deployed version of each module, also under a former name. A new module has none. */
export const predecessors = Effect.fnUntraced(function*(release: Release, modules: ReadonlyArray<Module>) {
  const renames = yield* GitRepository.renamesSince(release)
  const found = modules.flatMap(({ file }) =>
    inRelease(release, resolve(release.root, renames.get(relative(release.root, file)) ?? file)) ?? []
  )
  if (found.length > 0) return found
  return yield* cannotRun(
    `${release.name} has no ${modules.map(({ label }) => label).join(" or ")}. Name source files, not their build. `
      + "If the services have moved, name their former module with --deployed"
  )
})
