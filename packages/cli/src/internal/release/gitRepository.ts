/** Reads a git repository, without a shell. */
import * as Effect from "effect/Effect"
import { spawnSync } from "node:child_process"
import { nothingChanged } from "../terminal/failure.ts"
import { commandLine } from "../terminal/shellQuote.ts"

interface GitOptions {
  readonly directory: string
  readonly input?: string
  /** An index of its own, so that the one of the working tree stays as it is. */
  readonly index?: string
}

/** Runs git, and returns what it prints. Fails with its own words. */
const git = (args: ReadonlyArray<string>, { directory, index, input }: GitOptions) =>
  Effect.suspend(() => {
    const { error, status, stderr, stdout } = spawnSync("git", args, {
      cwd: directory,
      encoding: "utf8",
      input: input ?? "",
      maxBuffer: 2 ** 30,
      env: { ...process.env, ...(index !== undefined && { GIT_INDEX_FILE: index }) }
    })
    if (error !== undefined) {
      const isMissing = "code" in error && error.code === "ENOENT"
      return Effect.fail(nothingChanged(isMissing ? "git is not installed, or not in PATH" : error.message))
    }
    if (status === 0) return Effect.succeed(stdout)
    const [why = ""] = stderr.split("\n")
    return Effect.fail(nothingChanged(`git says: ${why.replace(/^fatal: /, "")}`))
  })

/** A commit of a repository. */
export interface Commit {
  /** The folder of the repository. */
  readonly root: string
  readonly hash: string
}

/** Why git does not know a name, and what helps. */
const unknown = Effect.fnUntraced(function*(name: string, directory: string) {
  const isShallow = (yield* git(["rev-parse", "--is-shallow-repository"], { directory })).trim() === "true"
  const fetch = isShallow ? ["git", "fetch", "--depth", "1", "origin"] : ["git", "fetch", "origin"]
  const what = /^[0-9a-f]{7,64}$/.test(name) ? [name] : ["tag", name]
  return nothingChanged(
    `this clone has no tag or commit ${name}${isShallow ? ", for it is shallow, as those of CI are" : ""}. `
      + `Fetch it first: ${commandLine(...fetch, ...what)}`
  )
})

/** Finds the commit that a tag, a branch or a hash names, from a folder in the repository. */
export const find = Effect.fnUntraced(function*(name: string, directory: string) {
  const root = (yield* git(["rev-parse", "--show-toplevel"], { directory })).replace(/\r?\n$/, "")
  const words = ["rev-parse", "--verify", "--quiet", "--end-of-options", `${name}^{commit}`]
  const hash = yield* Effect.catch(
    git(words, { directory }),
    () => Effect.flatMap(unknown(name, directory), Effect.fail)
  )
  return { root, hash: hash.trim() }
})

/** Writes the files of a commit into a folder, as far as they are wanted. Returns their names. */
export const extract = Effect.fnUntraced(function*(
  { hash, root }: Commit,
  folder: string,
  isWanted: (file: string) => boolean
) {
  const options = { directory: root, index: `${folder}.index` }
  // A sparse working tree has only some of the files.
  const all = ["-c", "core.sparseCheckout=false", "-c", "index.sparse=false"]
  yield* git([...all, "read-tree", hash], options)
  const files = (yield* git([...all, "ls-files", "-z"], options)).split("\0").filter((file) =>
    file !== "" && isWanted(file)
  )
  const input = files.map((file) => `${file}\0`).join("")
  yield* git([...all, "checkout-index", "-z", "--stdin", `--prefix=${folder}/`], { ...options, input })
  return files
})
