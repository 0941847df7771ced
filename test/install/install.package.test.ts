/**
 * Installs the packages in an empty project as users do: from tarballs with npm and pnpm, and from git with npm.
 *
 * The packages are built from this checkout. The README examples must compile there with `strict`, and print their
 * documented output.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFile } from "node:child_process"
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { delimiter, join } from "node:path"
import { promisify } from "node:util"
import { folders } from "../../scripts/packaging/packages.ts"
import { freePorts } from "../fixtures/freePorts.ts"
import { withoutBusyWarnings } from "../fixtures/printed.ts"
import { copyWorkingTree } from "../fixtures/workingTree.ts"
import { root, tsc } from "../released/Release.ts"
import { tarballs } from "../stacks/Tarballs.ts"
import { runAccounts } from "./accounts.ts"

const env = {
  ...Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(VITEST|NODE_ENV|NODE_OPTIONS|npm_)/.test(name))
  ),
  // Another test may use the default port.
  RAFT_TCP_LISTEN: "127.0.0.1:0",
  PATH: [join(root, "node_modules/.bin"), process.env["PATH"]].join(delimiter)
}

const run = (cwd: string, command: string, ...args: ReadonlyArray<string>) =>
  Effect.promise(async () =>
    (await promisify(execFile)(command, args, { cwd, env, shell: process.platform === "win32" })).stdout
  )

const project = Effect.acquireRelease(
  Effect.sync(() => {
    const directory = mkdtempSync(join(tmpdir(), "install-"))
    writeFileSync(join(directory, "package.json"), JSON.stringify({ private: true, type: "module" }))
    return directory
  }),
  (directory) => Effect.sync(() => rmSync(directory, { recursive: true, force: true }))
)

/** The test timeout, which allows for a slow registry and a busy machine. */
const timeout = 1_200_000

/** The tools that users typically install next, in one command. */
const tools = ["typescript", "@effect/platform-node", "vitest", "@effect/vitest", "@types/node@24"]

/** Runs the given major version of npm. Fails if npm does. */
const npm = (version: number, directory: string, command: string, ...args: ReadonlyArray<string>) =>
  run(directory, "npx", "-y", `npm@${version}`, command, "--no-audit", "--no-fund", ...args)

/** The Effect packages of a project that was created with version 4.1.0. */
const oldest = ["effect@4.1.0", "@effect/platform-node@4.1.0", "@effect/vitest@4.1.2"]

/** The package that requires a newer Effect. It must still install alongside the oldest version. */
const newer = "stores"

/** The packages whose README examples run with the oldest version of Effect. */
const older = folders.filter((folder) => folder !== newer)

/** Writes the first example of the root README and all examples of each package's README, each with a free port. */
const writePrograms = Effect.fnUntraced(function*(directory: string, packages: ReadonlyArray<string>) {
  const readmes = ["README.md", ...packages.map((folder) => `packages/${folder}/README.md`)]
  const programs = new Map<string, string>()
  for (const readme of readmes) {
    const examples = [...readFileSync(join(root, readme), "utf8").matchAll(/^```ts\n(.*?)^```$/gms)]
    for (const [index, [, program = ""]] of (readme === "README.md" ? examples.slice(0, 1) : examples).entries()) {
      const [port] = yield* freePorts(1)
      const name = `${readme.replaceAll("/", "-")}-${index}.ts`
      const moved = program.replace(/127\.0\.0\.1:\d+/g, `127.0.0.1:${port}`)
      writeFileSync(join(directory, name), moved)
      programs.set(name, moved)
    }
  }
  return programs
})

const work = Effect.fnUntraced(function*(directory: string, packages: ReadonlyArray<string>) {
  const core = join(directory, "node_modules/effect-raft")
  const links = readFileSync(join(core, "README.md"), "utf8").match(/(?<=\]\()(?!https:)[^)#]+/g) ?? []
  assert.isNotEmpty(links)
  assert.deepStrictEqual(links.filter((link) => !existsSync(join(core, link))), [])
  const programs = yield* writePrograms(directory, packages)
  const compilerOptions = { strict: true, module: "NodeNext", target: "ES2024", types: ["node"], noEmit: true }
  writeFileSync(join(directory, "tsconfig.json"), JSON.stringify({ compilerOptions }))
  assert.strictEqual(tsc(["-p", "."], directory), "")
  for (const [name, program] of programs) {
    const prints = [...program.matchAll(/^\/\/ prints: (.*)$/gm)].map((match) => `${match[1]}\n`).join("")
    assert.strictEqual(withoutBusyWarnings(yield* run(directory, "node", name)), prints, name)
  }
})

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
      yield* work(directory, [newer])
      yield* runAccounts(directory, env)
    }), timeout)

  it.live(
    "installs the tarballs with npm, followed by the usual development tools",
    () =>
      Effect.gen(function*() {
        const directory = yield* project
        yield* npm(11, directory, "install", "effect", "@effect/platform-node", ...yield* tarballs)
        yield* npm(11, directory, "install", ...tools)
        yield* npm(11, directory, "ls")
        yield* work(directory, [])
        yield* runAccounts(directory, env)
      }),
    timeout
  )

  it.live("runs the latest Drizzle and drizzle-kit, and installs the release candidate", () =>
    Effect.gen(function*() {
      const [directory, [port]] = [yield* project, yield* freePorts(1)]
      yield* npm(11, directory, "install", "drizzle-orm", "drizzle-kit", ...yield* tarballs)
      const source = readFileSync(join(import.meta.dirname, "drizzleProgram.ts"), "utf8")
      writeFileSync(join(directory, "main.ts"), source.replace("drizzle-orm-stable", "drizzle-orm"))
      const schema = readFileSync(join(root, "packages/sql/test/drizzleKit/schema.ts"), "utf8")
      // Adding the defaults rebuilds the tables.
      for (const [at, version] of [schema.replace(/\.default\(\w+\)/g, ""), schema].entries()) {
        writeFileSync(join(directory, "schema.ts"), version)
        yield* run(directory, "npx", "drizzle-kit", "generate", "--dialect=sqlite", "--schema=schema.ts")
        assert.lengthOf(globSync("drizzle/*.sql", { cwd: directory }), at + 1)
        assert.include(yield* run(directory, "node", "main.ts", `127.0.0.1:${port}`), `posts: ${at + 1}`)
      }
      yield* npm(11, directory, "install", "drizzle-orm@1.0.0-rc.6", "@effect/sql-sqlite-node")
      yield* npm(11, directory, "ls")
    }), timeout)

  it.live(
    "installs the tarballs with pnpm, alongside the oldest supported version of Effect",
    () =>
      Effect.gen(function*() {
        const directory = yield* project
        yield* run(directory, "npx", "-y", "pnpm@12", "add", ...oldest, "@types/node@24", ...yield* tarballs)
        yield* work(directory, older)
        const load = `import("@effect-raft/${newer}").catch(({ message }) => console.log(message))`
        assert.match(yield* run(directory, "node", "-e", load), /needs `effect` 4\.2 or later/)
      }),
    timeout
  )
})
