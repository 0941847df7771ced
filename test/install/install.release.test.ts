/**
 * Installs the packages in an empty project as users do: from tarballs with npm and pnpm, and from git with npm. The
 * other packages have their newest versions, so a release of another project can fail these tests.
 */
import { describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import { copyWorkingTree } from "../fixtures/workingTree.ts"
import * as Application from "../stacks/Application.ts"
import { runAccounts } from "./accounts.ts"
import { runDrizzleKit } from "./drizzleKit.ts"
import { tarballs } from "./Installation.ts"
import { newer, runReadmes, runReadmesOnOldestEffect } from "./readmes.ts"
import { runRehearsal } from "./rehearsal.ts"

const run = (cwd: string, command: string, ...args: ReadonlyArray<string>) => Application.run(cwd, [command, ...args])

const project = Effect.tap(
  temporaryDirectory,
  (directory) => Effect.sync(() => Application.write(directory, Application.manifest))
)

/** The test timeout, which allows for a slow registry and a busy machine. */
const timeout = 1_200_000

/** The tools that users typically install next, in one command. */
const tools = ["typescript", "@effect/platform-node", "vitest", "@effect/vitest", "@types/node@26"]

/** Runs the given major version of npm. Fails if npm does. */
const npm = (version: number, directory: string, command: string, ...args: ReadonlyArray<string>) =>
  run(directory, "npx", "-y", `npm@${version}`, command, "--no-audit", "--no-fund", ...args)

/** The Effect packages of a project that was created with version 4.1.0. */
const oldest = ["effect@4.1.0", "@effect/platform-node@4.1.0", "@effect/vitest@4.1.2"]

/** A repository with one commit: the working tree without ignored files, which is what a clone would contain. */
const repositoryOfWorkingTree = Effect.gen(function*() {
  const repository = yield* project
  copyWorkingTree(repository)
  yield* run(repository, "git", "init", "--quiet")
  yield* run(repository, "git", "add", "--all")
  yield* run(repository, "git", "-c", "user.name=t", "-c", "user.email=t@t", "commit", "--quiet", "-m", "sources")
  return repository
})

describe("an empty project", () => {
  it.live("installs the packages from git with npm", () =>
    Effect.gen(function*() {
      const repository = yield* repositoryOfWorkingTree
      const directory = yield* project
      yield* npm(12, directory, "install", "--allow-git=root", `git+file://${repository}`, ...tools)
      yield* npm(12, directory, "ls")
      yield* runReadmes(directory, [newer])
      yield* runAccounts(directory)
      runRehearsal(directory)
    }), timeout)

  it.live(
    "installs the tarballs with npm, followed by the usual development tools",
    () =>
      Effect.gen(function*() {
        const directory = yield* project
        yield* npm(11, directory, "install", "effect", "@effect/platform-node", ...yield* tarballs)
        yield* npm(11, directory, "install", ...tools)
        yield* npm(11, directory, "ls")
        yield* runReadmes(directory, [])
        yield* runAccounts(directory)
      }),
    timeout
  )

  it.live("runs the latest Drizzle and drizzle-kit, and installs the release candidate", () =>
    Effect.gen(function*() {
      const directory = yield* project
      yield* npm(11, directory, "install", "drizzle-orm", "drizzle-kit", ...yield* tarballs)
      yield* runDrizzleKit(directory)
      yield* npm(11, directory, "install", "drizzle-orm@1.0.0-rc.6", "@effect/sql-sqlite-node")
      yield* npm(11, directory, "ls")
      yield* run(directory, "node", "--input-type=module", "-e", `import "@effect-raft/sql/Drizzle"`)
    }), timeout)

  it.live(
    "installs the tarballs with pnpm, alongside the oldest supported version of Effect",
    () =>
      Effect.gen(function*() {
        const directory = yield* project
        yield* run(directory, "npx", "-y", "pnpm@12", "add", ...oldest, "@types/node@26", ...yield* tarballs)
        yield* runReadmesOnOldestEffect(directory)
        runRehearsal(directory)
      }),
    timeout
  )
})
