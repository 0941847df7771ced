/** Checks out an older version of a project alongside the working tree. */
import * as Effect from "effect/Effect"
import { existsSync, mkdirSync, readFileSync, realpathSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import { nothingChanged } from "../terminal/failure.ts"
import * as GitRepository from "./gitRepository.ts"
import * as InstalledPackages from "./installedPackages.ts"
import * as TsconfigPaths from "./tsconfigPaths.ts"

const releasesDirectory = ".releases"

/** The marker file that holds the commit hash once a checkout is complete. */
const marker = ".effect-raft-release"

/** Test files are excluded, because test runners would find and run them. */
const isTest = (file: string): boolean => /(^|\/)__tests__\/|\.(test|spec)\.[cm]?[jt]sx?$/.test(file)

/** Creates a directory that git ignores. */
const makeIgnored = (folder: string): string => {
  mkdirSync(folder, { recursive: true })
  const ignored = join(folder, ".gitignore")
  if (!existsSync(ignored)) writeFileSync(ignored, "*\n")
  return folder
}

/** The project directory: the nearest ancestor within the repository that has a package.json. */
const projectOf = (directory: string, root: string): string => {
  if (directory === root || existsSync(join(directory, "package.json"))) return directory
  const parent = dirname(directory)
  return parent === directory ? root : projectOf(parent, root)
}

const readMarker = (folder: string): string | undefined =>
  existsSync(join(folder, marker)) ? readFileSync(join(folder, marker), "utf8") : undefined

/** Rejects names that would escape the directory or are invalid on some file system. */
const isFolderName = (name: string): boolean =>
  // oxlint-disable-next-line no-control-regex
  !/[\\:*?"<>|\u0000- ]/.test(name) && name.split("/").every((part) => part !== "" && !part.startsWith("."))

/** Checks out a tag or commit, unless it is already checked out. */
export const make = Effect.fnUntraced(function*(name: string, directory: string) {
  if (!isFolderName(name)) {
    return yield* nothingChanged(`${name} is not a valid directory name. Specify a tag or a commit`)
  }
  const commit = yield* GitRepository.find(name, directory)
  const { hash, root } = commit
  const releases = makeIgnored(join(root, releasesDirectory))
  const folder = join(releases, name)
  const known = readMarker(folder)
  if (known === undefined && existsSync(folder)) {
    return yield* nothingChanged(`${folder} exists and was not created by this command. Move it elsewhere`)
  }
  if (known !== hash) {
    const temporary = join(releases, `.draft-${process.pid}`)
    yield* Effect.ensuring(
      Effect.gen(function*() {
        yield* GitRepository.extract(
          commit,
          temporary,
          (file) => !isTest(file) && file !== marker && !file.startsWith(`${releasesDirectory}/`)
        )
        mkdirSync(temporary, { recursive: true })
        writeFileSync(join(temporary, marker), "incomplete")
        rmSync(folder, { recursive: true, force: true })
        mkdirSync(dirname(folder), { recursive: true })
        renameSync(temporary, folder)
      }),
      Effect.sync(() =>
        [temporary, `${temporary}.index`].forEach((path) => rmSync(path, { recursive: true, force: true }))
      )
    )
  }
  const built = InstalledPackages.linkAll(root, folder)
  if (known !== hash) TsconfigPaths.resolveAll(folder)
  writeFileSync(join(folder, marker), hash)
  const project = yield* forProject(projectOf(directory, root), { root, folder, name })
  return { name, root, hash, checkout: realpathSync(folder), folder: project, built }
})

/** `checkout` is the older version of the repository's `root`, and `folder` that of the current project. */
export type Release = Effect.Success<ReturnType<typeof make>>

/**
 * Returns the project's directory in the checkout. If the project is in a subdirectory such as `app`, creates and
 * returns a link from `app/.releases/TAG` to `.releases/TAG/app`.
 */
const forProject = Effect.fnUntraced(function*(
  project: string,
  { folder, name, root }: { readonly root: string; readonly folder: string; readonly name: string }
) {
  const subdirectory = relative(root, project)
  if (subdirectory === "") return folder
  const part = join(folder, subdirectory)
  if (!existsSync(part)) {
    const advice = `Run the command in ${root}, and import from ${relative(root, folder)}`
    return yield* nothingChanged(`${name} has no directory ${subdirectory}. ${advice}`)
  }
  const path = join(makeIgnored(join(project, releasesDirectory)), name)
  InstalledPackages.link(part, path)
  return path
})
