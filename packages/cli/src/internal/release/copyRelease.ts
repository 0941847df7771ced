/** Puts the files of an earlier release beside those of today. */
import * as Effect from "effect/Effect"
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import { nothingChanged } from "../terminal/failure.ts"
import * as GitRepository from "./gitRepository.ts"
import * as InstalledPackages from "./installedPackages.ts"
import * as TsconfigPaths from "./tsconfigPaths.ts"

const home = ".releases"

/** The file in which a copy has the hash of its commit, once it is complete. */
const mark = ".effect-raft-release"

/** Test runners would find these tests, and run them again. */
const isTest = (file: string): boolean => /(^|\/)__tests__\/|\.(test|spec)\.[cm]?[jt]sx?$/.test(file)

/** Makes a folder of which git sees nothing. */
const makeHidden = (folder: string): string => {
  mkdirSync(folder, { recursive: true })
  const ignored = join(folder, ".gitignore")
  if (!existsSync(ignored)) writeFileSync(ignored, "*\n")
  return folder
}

/** The folder of the project: the nearest one with a package.json, within the repository. */
const projectOf = (directory: string, root: string): string => {
  if (directory === root || existsSync(join(directory, "package.json"))) return directory
  const above = dirname(directory)
  return above === directory ? root : projectOf(above, root)
}

const markOf = (folder: string): string | undefined =>
  existsSync(join(folder, mark)) ? readFileSync(join(folder, mark), "utf8") : undefined

/** Refuses names that would lead out of the folder, or that some system cannot store. */
const isFolderName = (name: string): boolean =>
  // oxlint-disable-next-line no-control-regex
  !/[\\:*?"<>|\u0000- ]/.test(name) && name.split("/").every((part) => part !== "" && !part.startsWith("."))

export interface Copied {
  /** Where the files are for the project. */
  readonly folder: string
  readonly hash: string
  /** Packages of the repository that come as they are today, because git has only what they are built from. */
  readonly built: ReadonlyArray<string>
}

/** Copies the files of a tag or commit, unless they are there already. */
export const make = Effect.fnUntraced(function*(name: string, directory: string) {
  if (!isFolderName(name)) {
    return yield* nothingChanged(`${name} cannot be the name of a folder. Name a tag or a commit`)
  }
  const commit = yield* GitRepository.find(name, directory)
  const { hash, root } = commit
  const releases = makeHidden(join(root, home))
  const folder = join(releases, name)
  const known = markOf(folder)
  if (known === undefined && existsSync(folder)) {
    return yield* nothingChanged(`${folder} exists, and this command has not made it. Move it away`)
  }
  if (known !== hash) {
    const draft = join(releases, `.draft-${process.pid}`)
    yield* Effect.ensuring(
      Effect.gen(function*() {
        yield* GitRepository.extract(commit, draft, (file) => !isTest(file) && !file.startsWith(`${home}/`))
        mkdirSync(draft, { recursive: true })
        writeFileSync(join(draft, mark), "incomplete")
        rmSync(folder, { recursive: true, force: true })
        mkdirSync(dirname(folder), { recursive: true })
        renameSync(draft, folder)
      }),
      Effect.sync(() => [draft, `${draft}.index`].forEach((path) => rmSync(path, { recursive: true, force: true })))
    )
  }
  const built = InstalledPackages.linkAll(root, folder)
  if (known !== hash) TsconfigPaths.resolveAll(folder)
  writeFileSync(join(folder, mark), hash)
  return { folder: yield* forProject(projectOf(directory, root), { root, folder, name }), hash, built }
})

/** A project in a subfolder gets a link to its own part of the copy. */
const forProject = Effect.fnUntraced(function*(
  project: string,
  { folder, name, root }: { readonly root: string; readonly folder: string; readonly name: string }
) {
  const place = relative(root, project)
  if (place === "") return folder
  const part = join(folder, place)
  if (!existsSync(part)) {
    const advice = `Run the command in ${root}, and import from ${relative(root, folder)}`
    return yield* nothingChanged(`${name} has no folder ${place}. ${advice}`)
  }
  const path = join(makeHidden(join(project, home)), name)
  InstalledPackages.link(part, path)
  return path
})
