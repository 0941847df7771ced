/** Reads a git repository by running git without a shell. */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { spawnSync } from "node:child_process"
import { normalize } from "node:path"
import { nothingChanged } from "../terminal/failure.ts"
import { commandLine } from "../terminal/shellQuote.ts"

interface GitOptions {
  readonly directory: string
  readonly input?: string
  /** A separate index file, so that the working tree's index is untouched. */
  readonly index?: string
}

/** Runs git and returns its stdout. Fails with git's error message. */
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
      return Effect.fail(nothingChanged(isMissing ? "git is not installed or not in PATH" : error.message))
    }
    if (status === 0) return Effect.succeed(stdout)
    const [firstLine = ""] = stderr.split("\n")
    return Effect.fail(nothingChanged(`git: ${firstLine.replace(/^fatal: /, "")}`))
  })

/** A commit of a repository. */
export interface Commit {
  /** The repository's root directory. */
  readonly root: string
  readonly hash: string
}

/** The error for an unknown revision, with the command that fetches it. */
const unknownRevision = Effect.fnUntraced(function*(name: string, directory: string) {
  const isShallow = (yield* git(["rev-parse", "--is-shallow-repository"], { directory })).trim() === "true"
  const fetch = isShallow ? ["git", "fetch", "--depth", "1", "origin"] : ["git", "fetch", "origin"]
  const refspec = /^[0-9a-f]{7,64}$/.test(name) ? [name] : ["tag", name]
  return nothingChanged(
    `this clone has no tag or commit ${name}${isShallow ? " (it is a shallow clone, as is common in CI)" : ""}. `
      + `Fetch it first: ${commandLine(...fetch, ...refspec)}`
  )
})

/** Resolves a tag, branch or hash to a commit, from any directory in the repository. */
export const find = Effect.fnUntraced(function*(name: string, directory: string) {
  const root = (yield* git(["rev-parse", "--show-toplevel"], { directory })).replace(/\r?\n$/, "")
  const args = ["rev-parse", "--verify", "--quiet", "--end-of-options", `${name}^{commit}`]
  const hash = yield* Effect.catch(
    git(args, { directory }),
    () => Effect.flatMap(unknownRevision(name, directory), Effect.fail)
  )
  return { root, hash: hash.trim() }
})

/** Writes the commit's files that pass `isWanted` into a directory, and returns their paths. */
export const extract = Effect.fnUntraced(function*(
  { hash, root }: Commit,
  folder: string,
  isWanted: (file: string) => boolean
) {
  const options = { directory: root, index: `${folder}.index` }
  // Disable sparse checkout, which would omit files.
  const all = ["-c", "core.sparseCheckout=false", "-c", "index.sparse=false"]
  yield* git([...all, "read-tree", hash], options)
  const files = (yield* git([...all, "ls-files", "-z"], options)).split("\0").filter((file) =>
    file !== "" && isWanted(file)
  )
  const input = files.map((file) => `${file}\0`).join("")
  yield* git([...all, "checkout-index", "-z", "--stdin", `--prefix=${folder}/`], { ...options, input })
  return files
})

/** Maps each tracked file that was renamed since the commit to its former path. Paths are relative to the root. */
export const renamesSince = Effect.fnUntraced(function*({ hash, root }: Commit) {
  const args = ["diff-index", "--find-renames", "--diff-filter=R", "--name-status", "-z", hash, "--"]
  const renames = Arr.chunksOf((yield* git(args, { directory: root })).split("\0").slice(0, -1), 3)
  return new Map(renames.map(([, from = "", to = ""]) => [normalize(to), normalize(from)]))
})
