/** Compiles the README examples with `strict` in a project that has installed the packages, and runs them. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { execFile } from "node:child_process"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { findPackageJSON } from "node:module"
import { dirname, join } from "node:path"
import { promisify } from "node:util"
import { folders } from "../../scripts/packaging/packages.ts"
import { freePorts } from "../fixtures/freePorts.ts"
import { withoutBusyWarnings } from "../fixtures/printed.ts"
import { root, typeErrorsIn } from "../released/Release.ts"
import * as Application from "../stacks/Application.ts"

/** The package that requires a newer Effect. Its import fails with a clear error on the oldest version. */
export const newer = "stores"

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

export const runReadmes = Effect.fnUntraced(function*(directory: string, packages: ReadonlyArray<string>) {
  const core = dirname(findPackageJSON("effect-raft", join(directory, "package.json"))!)
  const links = readFileSync(join(core, "README.md"), "utf8").match(/(?<=\]\()(?!https:)[^)#]+/g) ?? []
  assert.isNotEmpty(links)
  assert.deepStrictEqual(links.filter((link) => !existsSync(join(core, link))), [])
  const programs = yield* writePrograms(directory, packages)
  const compilerOptions = { strict: true, module: "NodeNext", target: "ES2024", types: ["node"], noEmit: true }
  writeFileSync(join(directory, "tsconfig.json"), JSON.stringify({ compilerOptions }))
  assert.strictEqual(typeErrorsIn(directory), "")
  for (const [name, program] of programs) {
    const prints = [...program.matchAll(/^\/\/ prints: (.*)$/gm)].map((match) => `${match[1]}\n`).join("")
    const { stdout } = yield* Effect.promise(() =>
      promisify(execFile)("node", [name], Application.optionsOf(directory))
    )
    assert.strictEqual(withoutBusyWarnings(stdout), prints, name)
  }
})

export const runReadmesOnOldestEffect = Effect.fnUntraced(function*(directory: string) {
  yield* runReadmes(directory, older)
  const load = `import("@effect-raft/${newer}").catch(({ message }) => console.log(message))`
  assert.match(yield* Application.run(directory, ["node", "-e", load]), /needs `effect` 4\.1\.3 or later/)
})
